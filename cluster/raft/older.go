package main

import (
	"fmt"

	"go.etcd.io/raft/v3"
	"go.etcd.io/raft/v3/raftpb"
)

// maxParts is for how many followers, each at another place, entries are kept.
const maxParts = 4

// older has entries from before those in memory, for followers that are behind.
// The other side reads them from the disk; until then such a follower waits, and
// nobody else does.
type older struct {
	parts  []*part         // the one used last is the last one
	asked  map[uint64]bool // entries that were asked for, and are not here yet
	wanted []wish          // to be asked for
	missed bool            // what the core wanted last was not here
}

// wish is for the entries from one index to another, or some of the first ones.
type wish struct{ from, to uint64 }

type part struct {
	entries []*raftpb.Entry
	size    uint64
	idle    uint64 // ticks since it was used
}

// find answers with entries from an index on, or notes that they are wanted.
func (o *older) find(from, to, maxSize uint64) ([]*raftpb.Entry, error) {
	for i, p := range o.parts {
		at := from - p.entries[0].GetIndex() // of one before these it is huge
		if at >= uint64(len(p.entries)) {
			continue
		}
		o.parts = append(append(o.parts[:i:i], o.parts[i+1:]...), p)
		p.idle = 0
		some := p.entries[at:]
		if n := to - from; n < uint64(len(some)) {
			some = some[:n]
		}
		return upToSize(some, maxSize), nil
	}
	o.missed = true
	if !o.asked[from] {
		o.asked[from] = true
		o.wanted = append(o.wanted, wish{from, to - 1})
	}
	return nil, raft.ErrCompacted
}

// add takes what was read from an index on; nothing if that failed, or the
// entries are trimmed by now.
func (o *older) add(from uint64, entries []*raftpb.Entry) {
	delete(o.asked, from)
	if len(entries) == 0 {
		return
	}
	p := &part{entries: entries}
	for i := range entries {
		p.size += cost(entries[i])
	}
	o.parts = append(o.parts, p)
	if len(o.parts) > maxParts {
		o.parts = append([]*part(nil), o.parts[1:]...)
	}
}

// tick forgets what nobody has used for so many ticks.
func (o *older) tick(count, most uint64) {
	var used []*part
	for _, p := range o.parts {
		if p.idle += count; p.idle <= most {
			used = append(used, p)
		}
	}
	o.parts = used
}

func (o *older) size() (sum uint64) {
	for _, p := range o.parts {
		sum += p.size
	}
	return sum
}

// fetched takes entries that the other side was asked for. The core would come
// back to their follower with the next heartbeat only; a change of members that
// changes nothing has it look at all of them now.
func (r *replica) fetched(in body) {
	from := in.uint64()
	entries := readEntries(from, in)
	for _, e := range entries {
		if e.GetIndex() > r.log.start.index && e.GetTerm() != r.log.term(e.GetIndex()) {
			panic(fmt.Sprintf("entry %d on the disk is of term %d, it was of term %d",
				e.GetIndex(), e.GetTerm(), r.log.term(e.GetIndex())))
		}
	}
	r.log.older.add(from, entries)
	if r.node.BasicStatus().RaftState == raft.StateLeader {
		r.node.ApplyConfChange(&raftpb.ConfChange{
			Type: raftpb.ConfChangeUpdateNode.Enum(), NodeId: new(r.self)})
	}
}

// fetch asks for what the core has missed.
func (r *replica) fetch(out *output) {
	for _, x := range r.log.older.wanted {
		out.put(outFetch, r.slot, nil, x.from, x.to)
	}
	r.log.older.wanted = nil
}
