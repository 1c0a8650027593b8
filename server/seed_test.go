package server

import _ "github.com/weirlb/weir/internal/test/random"
