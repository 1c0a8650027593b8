package translator

import (
	"errors"
	"fmt"
	"os"
	"sync/atomic"
	"unsafe"

	"github.com/cilium/ebpf"
	"golang.org/x/sys/unix"
)

const (
	queueSize  = 1 << 18
	recordSize = unix.BPF_RINGBUF_HDR_SZ + 8 // a slot number with padding
)

func queueSpec() *ebpf.MapSpec { return &ebpf.MapSpec{Type: ebpf.RingBuf, MaxEntries: queueSize} }

// Queue receives the slots of one owner's flows when they end. A full queue loses them.
type Queue struct {
	ring               *ebpf.Map
	consumer, producer []byte // each begins with a position; the records follow the producer's first page
}

// NewQueue creates the queue of an owner. The kernel takes some milliseconds for that.
func (t *Translator) NewQueue(owner uint32) (*Queue, error) {
	ring, err := ebpf.NewMap(queueSpec())
	if err != nil {
		return nil, fmt.Errorf("create a BPF ring buffer: %w", err)
	}
	q, page := &Queue{ring: ring}, os.Getpagesize()
	if q.consumer, err = unix.Mmap(ring.FD(), 0, page, unix.PROT_READ|unix.PROT_WRITE, unix.MAP_SHARED); err == nil {
		q.producer, err = unix.Mmap(ring.FD(), int64(page), page+queueSize, unix.PROT_READ, unix.MAP_SHARED)
	}
	if err == nil {
		err = t.queues.Put(owner, ring)
	}
	if err != nil {
		q.Close()
		return nil, fmt.Errorf("set up a BPF ring buffer: %w", err)
	}
	return q, nil
}

// PruneQueues deletes the queues of owners that have exited.
func (t *Translator) PruneQueues(alive func(owner uint32) bool) {
	var dead []uint32
	var owner uint32
	for err := t.queues.NextKey(nil, &owner); err == nil; err = t.queues.NextKey(owner, &owner) {
		if !alive(owner) {
			dead = append(dead, owner)
		}
	}
	_, _ = t.queues.BatchDelete(dead, nil) // the next process deletes what is left
}

// FD returns a descriptor that is readable while the queue is not empty.
func (q *Queue) FD() int { return q.ring.FD() }

// Next removes the first slot from the queue.
func (q *Queue) Next() (slot uint32, ok bool) {
	consumed := (*atomic.Uintptr)(unsafe.Pointer(&q.consumer[0]))
	at := consumed.Load()
	if at == (*atomic.Uintptr)(unsafe.Pointer(&q.producer[0])).Load() {
		return 0, false
	}
	record := (*[3]atomic.Uint32)(unsafe.Pointer(&q.producer[len(q.consumer)+int(at%queueSize)]))
	if record[0].Load()&unix.BPF_RINGBUF_BUSY_BIT != 0 {
		return 0, false
	}
	slot = record[2].Load()
	consumed.Store(at + recordSize)
	return slot, true
}

// Close releases this process's references.
func (q *Queue) Close() {
	_ = errors.Join(unix.Munmap(q.consumer), unix.Munmap(q.producer), q.ring.Close()) // nil if NewQueue has failed
}
