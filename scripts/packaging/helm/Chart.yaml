# SPDX-License-Identifier: BSD-3-Clause
apiVersion: v2
name: blindrelay
description: A TURN and STUN relay on each selected node
version: 0.3.0
