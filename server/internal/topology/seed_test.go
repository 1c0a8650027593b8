package topology

import _ "github.com/weirlb/weir/internal/test/random"
