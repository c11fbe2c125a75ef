// SPDX-License-Identifier: BSD-3-Clause
// Made by tests/system/letter_peer.py: SHA-256 of its prekeys, letters and chunks.
#pragma once

static const struct letter_vector {
	const char *name, *sha256;
} letter_vectors[] = {
	{"bundle", "f3e71a9efe2f140c352336bf2c685775271c374d1820ac4f744fef77bc2d0b62"},
	{"item", "bb02d1351ce03a59e9ccf38d3eec9729c3bcb122b78b84122783f416e234dc1b"},
	{"letter 0 by item", "093312b88e5cae36a3e5fe8b6063f9e00268e6b01d1ab153c7be02383584575b"},
	{"letter 1 by item", "b5960ddafa71590a2ae9058df9e1bc76df0f030b00d9099f8d443eb0996e43c9"},
	{"letter 2 by item", "213d99d57ab3e3a32054173095ea4e159950272b74c346b5a7b47337a551c08d"},
	{"letter 0 by last resort",
		"e8cf146089e8aedc5c9d6ca33df4fdd7da2e58be3e70f0d82a7c005dc91c78dc"},
	{"letter 1 by last resort",
		"7d58da5efc25939d8a2f32277cbf287982ece7650fb9a8915e05bbba31fe27fa"},
	{"letter 2 by last resort",
		"a37308c6fb794e65f858fb35858085ad026de02f4cbc1a386e2afd1455a7995e"},
	{"chunk id", "3d1ab42952d4fa112c1a7390e3284f1ea15a529840934461a374aab58dee9187"},
	{"chunk secret", "fe06e63246c2165a83d9e85e60c65ba42c7916ce2f526ea895a68058aebe1272"},
	{"block 0", "8e922d5e56ffe286d07048d65c9a2b8e37442340c38ae5e1c34be89f624e7c60"},
	{"block 63", "cee75f10c107133277c100a7b941f41f91ae5774fc9c9ddee2afb408373f89a6"},
	{"chunks of 65519", "4bf5122f344554c53bde2ebb8cd2b7e3d1600ad631c385a5d7cce23c7785459a"},
	{"chunks of 65520", "4bf5122f344554c53bde2ebb8cd2b7e3d1600ad631c385a5d7cce23c7785459a"},
	{"chunks of 65521", "9dcf97a184f32623d11a73124ceb99a5709b083721e878a16d78f596718ba7b2"},
	{"chunks of 262079", "27ecd0a598e76f8a2fd264d427df0a119903e8eae384e478902541756f089dd1"},
	{"chunks of 262080", "e52d9c508c502347344d8c07ad91cbd6068afc75ff6292f062a09ca381c89e71"},
	{"chunks of 262081", "38b8bc5c86db41a80615b2f4694fc754cccffb95e8933d5b376021feab83cea3"},
	{"chunks of 4193279", "f38cfe6e887ca0b3458ee96bb6ed34c59f4165b8aebc0ecc33472f187cd506fd"},
	{"chunks of 4193280", "c3641f8544d7c02f3580b07c0f9887f0c6a27ff5ab1d4a3e29caf197cfc299ae"},
	{"chunks of 4193281", "d2dbb1d582f0029c27ccaa9b62186a1d8e3af5daba05f629e4b13b3741f3795b"},
	{"chunks of 12514319", "15088eba969a62a0bc7531142b29b17d28ea11757c08e9624a3bf160a1049dce"},
	{"chunks of 12514320", "15088eba969a62a0bc7531142b29b17d28ea11757c08e9624a3bf160a1049dce"},
	{"chunks of 12514321", "775aaf5ac1589740aa3cadb32b790b94963c96bd80a0ca88459161a845655b16"},
};
