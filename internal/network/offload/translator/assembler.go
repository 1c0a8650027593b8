package translator

import (
	"strconv"

	"github.com/cilium/ebpf"
	"github.com/cilium/ebpf/asm"
)

// Calls preserve only the registers that have names.
const (
	r0, r1, r2, r3 = asm.R0, asm.R1, asm.R2, asm.R3

	rPacket   = asm.R6 // *__sk_buff
	rSender   = asm.R7 // *Peer
	rReceiver = asm.R8 // *Peer
	rFlow     = asm.R9 // *Flow
	rSpare    = rFlow  // while the flow is not needed
)

// field is an integer in memory.
type field struct {
	base      asm.Register
	offset    int16
	size      asm.Size
	bigEndian bool
}

func member(base asm.Register, offset uintptr, size asm.Size) field {
	return field{base: base, offset: int16(offset), size: size}
}

// buffer is the address of some bytes.
type buffer struct {
	base   asm.Register
	offset int16
}

func (b buffer) plus(n int) buffer           { return buffer{b.base, b.offset + int16(n)} }
func (b buffer) native(size asm.Size) field  { return field{b.base, b.offset, size, false} }
func (b buffer) network(size asm.Size) field { return field{b.base, b.offset, size, size != asm.Byte} }

// operand is an int, an asm.Register, a field, a buffer or an *ebpf.Map.
type operand any

// assembler builds a program. Its methods use R5 for operands that are in memory.
type assembler struct {
	code   asm.Instructions
	labels int
}

func (a *assembler) emit(code ...asm.Instruction) { a.code = append(a.code, code...) }

func (a *assembler) newLabel() string {
	a.labels++
	return strconv.Itoa(a.labels)
}

// place puts a label on a jump to the next instruction, which the kernel removes.
func (a *assembler) place(label string) {
	a.emit(asm.Instruction{OpCode: asm.Ja.Op(asm.ImmSource)}.WithSymbol(label))
}

func (a *assembler) load(dst asm.Register, src operand) {
	switch v := src.(type) {
	case int:
		a.emit(asm.Mov.Imm(dst, int32(v)))
	case asm.Register:
		a.emit(asm.Mov.Reg(dst, v))
	case buffer:
		a.emit(asm.Mov.Reg(dst, v.base), asm.Add.Imm(dst, int32(v.offset)))
	case field:
		a.emit(asm.LoadMem(dst, v.base, v.offset, v.size))
		if v.bigEndian {
			a.emit(asm.HostTo(asm.BE, dst, v.size))
		}
	default:
		a.emit(asm.LoadMapPtr(dst, v.(*ebpf.Map).FD()))
	}
}

func (a *assembler) store(dst field, src operand) {
	a.load(asm.R5, src)
	if dst.bigEndian {
		a.emit(asm.HostTo(asm.BE, asm.R5, dst.size))
	}
	a.emit(asm.StoreMem(dst.base, dst.offset, asm.R5, dst.size))
}

// compute evaluates alternating operators and operands from left to right, modulo 2^32.
func (a *assembler) compute(dst asm.Register, first operand, rest ...any) asm.Register {
	a.load(dst, first)
	for ; len(rest) > 0; rest = rest[2:] {
		a.load(asm.R5, rest[1])
		a.emit(rest[0].(asm.ALUOp).Reg32(dst, asm.R5))
	}
	return dst
}

// set stores the result of compute. It overwrites R4.
func (a *assembler) set(dst field, first operand, rest ...any) {
	a.store(dst, a.compute(asm.R4, first, rest...))
}

func (a *assembler) jump(label string) { a.emit(asm.Ja.Label(label)) }

// jumpIf compares 32 bits if op is signed, as for sequence numbers, and otherwise 64 bits. It overwrites R4.
func (a *assembler) jumpIf(x operand, op asm.JumpOp, y operand, label string) {
	left, ok := x.(asm.Register)
	if !ok {
		left = a.compute(asm.R4, x)
	}
	switch n, constant := y.(int); {
	case op == asm.JSLT || op == asm.JSLE:
		a.emit(op.Imm32(left, int32(y.(int)), label))
	case constant:
		a.emit(op.Imm(left, int32(n), label))
	default:
		a.emit(op.Reg(left, a.compute(asm.R5, y), label))
	}
}

// block emits code that can jump to its own end.
func (a *assembler) block(body func(end string)) {
	end := a.newLabel()
	body(end)
	a.place(end)
}

// unless emits code that runs if a comparison is false.
func (a *assembler) unless(x operand, op asm.JumpOp, y operand, body func()) {
	a.block(func(end string) {
		a.jumpIf(x, op, y, end)
		body()
	})
}

// call calls a helper function of the kernel, and returns the register with the result.
func (a *assembler) call(fn asm.BuiltinFunc, args ...operand) asm.Register {
	for i, arg := range args {
		a.load(r1+asm.Register(i), arg)
	}
	a.emit(fn.Call())
	return r0
}

// copy copies 2 bytes or a multiple of 4.
func (a *assembler) copy(dst, src buffer, n int) {
	size := asm.Word
	if n == 2 {
		size = asm.Half
	}
	for i := 0; i < n; i += 4 {
		a.store(dst.plus(i).native(size), src.plus(i).native(size))
	}
}

// copySwapped copies two adjacent values of n bytes each, and exchanges them.
func (a *assembler) copySwapped(dst, src buffer, n int) {
	a.copy(dst, src.plus(n), n)
	a.copy(dst.plus(n), src, n)
}

// compareAndSwap returns the register with the previous value.
func (a *assembler) compareAndSwap(f field, from, to operand) asm.Register {
	a.load(r0, from)
	swap := asm.CmpXchg.Mem(f.base, a.compute(asm.R5, to), f.size, f.offset)
	swap.Constant = int64(asm.CmpXchg >> 8) // the kernel reads the operation from here
	a.emit(swap)
	return r0
}

// advance raises a 64-bit counter until its low half equals R3, unless R3 is behind it. The counter never decreases,
// even if several CPUs handle packets of one peer.
func (a *assembler) advance(counter field) {
	a.block(func(end string) {
		for range 3 {
			a.load(r1, counter)
			a.jumpIf(a.compute(r2, r3, asm.Sub, r1), asm.JSLE, 0, end)
			a.emit(asm.Add.Reg(r2, r1))
			a.jumpIf(a.compareAndSwap(counter, r1, r2), asm.JEq, r1, end)
		}
	})
}
