package main

import (
	"fmt"
	"slices"
	"sort"

	"go.etcd.io/raft/v3"
	"go.etcd.io/raft/v3/raftpb"
	"google.golang.org/protobuf/proto"
)

// place is an entry without what it says.
type place struct{ index, term uint64 }

// hardState is what a replica must not forget of elections, and a commit index.
type hardState struct{ Term, Vote, Commit uint64 }

func hardStateOf(core raft.BasicStatus) hardState {
	return hardState{core.GetTerm(), core.GetVote(), core.GetCommit()}
}

// limits say how much of the log stays in memory once it is applied.
type limits struct{ bytes, entries uint64 }

// spare is what stays though no follower is known to need it: another leader may.
// Little, so that the memory of entries is used again while caches have it.
func (l limits) spare() limits {
	const most = 32 << 10
	if l.bytes > most {
		l.bytes = most
	}
	return l
}

// entryCost is what an entry takes in memory besides its data, roughly.
const entryCost = 128

// tail is the core's view of the log. Its last entries are in memory, among them
// all that are not applied: some are still on their way to the disk. Of those
// before them only their terms are known here, and what followers that are behind
// need at the moment.
type tail struct {
	hard    hardState
	members *raftpb.ConfState // as of the last entry that was applied
	keep    limits
	start   place   // nothing up to here is on the disk any more
	terms   []place // behind it, the first entry of each term
	first   uint64  // index of the first entry in memory, or of the next one
	entries []*raftpb.Entry
	size    uint64 // of these
	needed  uint64 // entries behind it are to be handed out again; 0: none are
	older   older

	checksums map[place]uint32 // see noteChecksum
}

// last is the index of the last entry.
func (t *tail) last() uint64 { return t.first + uint64(len(t.entries)) - 1 }

// startAt makes it a log without entries.
func (t *tail) startAt(at place) {
	t.start, t.terms = at, nil
	t.checksums = map[place]uint32{}
	t.first, t.entries, t.size = at.index+1, nil, 0
}

// term of an entry behind the start, or of that.
func (t *tail) term(index uint64) uint64 {
	behind := sort.Search(len(t.terms), func(i int) bool { return t.terms[i].index > index })
	if behind == 0 {
		return t.start.term
	}
	return t.terms[behind-1].term
}

// append takes entries in place of those that are there from the first one's
// index on. What is replaced was never applied.
func (t *tail) append(add []*raftpb.Entry) {
	if len(add) == 0 {
		return
	}
	from := add[0].GetIndex()
	if kept := from - t.first; kept < uint64(len(t.entries)) {
		t.size -= costOf(t.entries[kept:])
		t.entries = slices.Delete(t.entries, int(kept), len(t.entries))
		for n := len(t.terms); n > 0 && t.terms[n-1].index >= from; n-- {
			t.terms = t.terms[:n-1]
		}
	}
	t.entries = append(t.entries, add...)
	for _, e := range add {
		t.size += cost(e)
		if e.GetTerm() != t.term(e.GetIndex()) {
			t.terms = append(t.terms, placeOf(e))
		}
		t.noteChecksum(e)
	}
}

func (t *tail) exceeds(keep limits) bool {
	return t.size > keep.bytes || uint64(len(t.entries)) > keep.entries
}

// shrink lets go of applied entries beyond the limits.
func (t *tail) shrink(applied uint64, keep limits) {
	if t.needed != 0 && t.needed < applied {
		applied = t.needed
	}
	n := 0
	for ; n < len(t.entries) && t.entries[n].GetIndex() <= applied; n++ {
		if t.size <= keep.bytes && uint64(len(t.entries)-n) <= keep.entries {
			break
		}
		t.size -= cost(t.entries[n])
	}
	t.drop(n)
}

// drop forgets the first n entries, whose sizes are subtracted already.
func (t *tail) drop(n int) {
	t.first += uint64(n)
	clear(t.entries[:n])
	t.entries = t.entries[n:]
}

// trim forgets the entries up to one that is applied.
func (t *tail) trim(upTo uint64) {
	if upTo <= t.start.index {
		return
	}
	t.start = place{upTo, t.term(upTo)}
	n := sort.Search(len(t.terms), func(i int) bool { return t.terms[i].index > upTo })
	t.terms = append([]place(nil), t.terms[n:]...)
	for at := range t.checksums {
		if at.index <= upTo {
			delete(t.checksums, at)
		}
	}
	if upTo >= t.first {
		n := int(upTo + 1 - t.first)
		t.size -= costOf(t.entries[:n])
		t.drop(n)
	}
}

func cost(e *raftpb.Entry) uint64 { return uint64(len(e.Data)) + entryCost }

// ---- what the core asks ----------------------------------------------------

func (t *tail) InitialState() (*raftpb.HardState, *raftpb.ConfState, error) {
	hard := t.hard
	return &raftpb.HardState{Term: &hard.Term, Vote: &hard.Vote, Commit: &hard.Commit},
		t.members, nil
}

// FirstIndex is what the core looks at first when it wants entries.
func (t *tail) FirstIndex() (uint64, error) {
	t.older.missed = false
	return t.start.index + 1, nil
}

func (t *tail) LastIndex() (uint64, error) { return t.last(), nil }

func (t *tail) Term(index uint64) (uint64, error) {
	if index < t.start.index {
		return 0, raft.ErrCompacted
	}
	if index > t.last() {
		return 0, raft.ErrUnavailable
	}
	return t.term(index), nil
}

// Entries answers with as many entries of [from, to) as have maxSize bytes, but
// at least one.
func (t *tail) Entries(from, to, maxSize uint64) ([]*raftpb.Entry, error) {
	if from < t.first {
		if to > t.first {
			to = t.first
		}
		return t.older.find(from, to, maxSize)
	}
	if to > t.last()+1 {
		panic(fmt.Sprintf("entries up to %d were asked for, there are %d", to-1, t.last()))
	}
	return upToSize(t.entries[from-t.first:to-t.first], maxSize), nil
}

// upToSize returns a slice of its own, because the log clears its array.
func upToSize(all []*raftpb.Entry, maxSize uint64) []*raftpb.Entry {
	var size uint64
	for i := range all {
		size += uint64(proto.Size(all[i]))
		if i > 0 && size > maxSize {
			return slices.Clone(all[:i])
		}
	}
	return slices.Clone(all)
}

// Snapshot is asked for when a follower needs entries that are not here: they are
// being fetched, or were trimmed, so that it has to get a state.
func (t *tail) Snapshot() (*raftpb.Snapshot, error) {
	if t.older.missed {
		return nil, raft.ErrSnapshotTemporarilyUnavailable
	}
	return &raftpb.Snapshot{Metadata: &raftpb.SnapshotMetadata{
		ConfState: t.members, Index: new(t.start.index), Term: new(t.start.term)}}, nil
}
