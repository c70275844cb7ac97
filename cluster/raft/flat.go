package main

// #include <stdlib.h>
import "C"

import (
	"encoding/binary"
	"runtime"
	"unsafe"

	"go.etcd.io/raft/v3/raftpb"
)

// A record on the way in or out: kind (1 byte), slot (4), size of the body (4),
// body. Numbers are little-endian; those in bodies have 8 bytes. The kinds are
// those of raft_engine.cpp.
const headSize = 9

const (
	inOpen       = 1 // see openReplica
	inClose      = 2
	inTick       = 3 // for all replicas; count
	inStep       = 4 // message
	inPropose    = 5 // number, term, index, entry
	inSynced     = 6 // how many further records of outHard and outAppend are on the disk
	inCampaign   = 7
	inTransfer   = 8  // node
	inTrim       = 9  // up to this index, and the followers to ignore
	inFetched    = 10 // index, entries from there on
	inStateSent  = 11 // node, index; 0: not
	inChange     = 13 // number, term, index, kind, node
	inLeaderDead = 14
	inRead       = 15 // number
	inExpect     = 16 // index of a state that is to come
	inDefer      = 17 // for all replicas; 1 if they defer elections, else 0
	inRanks      = 18 // for all replicas; pairs of a node and its rank
	inLost       = 19 // see readLoss
	inInstall    = 12 // index, term, voters and learners, each led by their number
)

const (
	outStatus    = 1  // role, leader, term
	outHard      = 2  // term, vote, commit: for the disk
	outAppend    = 3  // see putEntry: for the disk; what is there from index on goes
	outSend      = 4  // node, class, message
	outCommitted = 5  // see putEntry
	outRefused   = 6  // number
	outFailed    = 7  // text
	outTrimmed   = 8  // up to this index
	outFetch     = 9  // index of the first and the last entry
	outState     = 10 // node, index, term
	outRead      = 12 // index, number
	outBlank     = 13 // node
	outConflict  = 14 // leader, index
	outAhead     = 15 // the committed entries that follow are not on this disk yet
	outInstalled = 11 // 1 if the log goes on, 0 if it begins anew
)

var order = binary.LittleEndian

type command struct {
	kind byte
	slot uint32
	body body
}

// body borrows from the caller for the turn.
type body []byte

func nextCommand(in []byte) (command, []byte) {
	end := headSize + int(order.Uint32(in[5:]))
	return command{in[0], order.Uint32(in[1:]), in[headSize:end]}, in[end:]
}

func (b *body) uint64() uint64 {
	x := order.Uint64(*b)
	*b = (*b)[8:]
	return x
}

// uint64s reads numbers that are led by how many they are.
func (b *body) uint64s() []uint64 {
	all := make([]uint64, b.uint64())
	for i := range all {
		all[i] = b.uint64()
	}
	return all
}

func (b *body) copy(size uint64) []byte {
	x := append([]byte(nil), (*b)[:size]...)
	*b = (*b)[size:]
	return x
}

// entry reads a term, a type, a size and data.
func (b *body) entry(index uint64) *raftpb.Entry {
	term, kind, size := b.uint64(), raftpb.EntryType(b.uint64()), b.uint64()
	return &raftpb.Entry{Index: &index, Term: &term, Type: &kind, Data: b.copy(size)}
}

// keptOutputBytes is the most memory for output that outlasts the next turn.
const keptOutputBytes = 16 << 20

// output is memory of C, so that C may keep looking at it after the call.
type output struct {
	memory   unsafe.Pointer
	size     int
	capacity int
	lent     runtime.Pinner // the data of entries that the records point to
}

// reset ends the use of the last turn's records.
func (o *output) reset() {
	o.lent.Unpin()
	o.size = 0
	if o.capacity > keptOutputBytes {
		o.free()
	}
}

// begin adds a record and returns its body, to be written at once.
func (o *output) begin(kind byte, slot uint32, size int) []byte {
	at := o.size
	o.size += headSize + size
	if o.size > o.capacity {
		o.capacity = 2*o.size + 4096
		o.memory = C.realloc(o.memory, C.size_t(o.capacity))
		if o.memory == nil {
			panic("out of memory")
		}
	}
	record := unsafe.Slice((*byte)(o.memory), o.size)[at:]
	record[0] = kind
	order.PutUint32(record[1:], slot)
	order.PutUint32(record[5:], uint32(size))
	return record[headSize:]
}

func (o *output) put(kind byte, slot uint32, tail []byte, numbers ...uint64) {
	to := o.begin(kind, slot, 8*len(numbers)+len(tail))
	for i, x := range numbers {
		order.PutUint64(to[8*i:], x)
	}
	copy(to[8*len(numbers):], tail)
}

// putEntry adds an entry's index, term and type, and the address and size of its
// data, which stays where it is until the next turn.
func (o *output) putEntry(kind byte, slot uint32, e *raftpb.Entry) {
	var address uintptr
	if len(e.Data) > 0 {
		o.lent.Pin(&e.Data[0])
		address = uintptr(unsafe.Pointer(&e.Data[0]))
	}
	o.put(kind, slot, nil,
		e.GetIndex(), e.GetTerm(), uint64(e.GetType()), uint64(address), uint64(len(e.Data)))
}

func (o *output) free() {
	o.lent.Unpin()
	C.free(o.memory)
	o.memory, o.capacity = nil, 0
}
