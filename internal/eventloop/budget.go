package eventloop

// Budget is how many bytes a connection may copy before its loop serves the others.
const Budget = 256 << 10
