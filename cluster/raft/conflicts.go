package main

import (
	"hash/crc32"

	"go.etcd.io/raft/v3"
	"go.etcd.io/raft/v3/raftpb"
)

// Raft assumes that no member forgets what it has confirmed. One that starts on
// an old copy of its disk can form a majority with a member that was away, and
// commit other entries in the place of committed ones. The core never looks at a
// follower's committed entries again, so they are compared here.

// conflict is the value of the panic that stops the engine before the leader's
// entries change anything.
type conflict struct {
	slot          uint32
	leader, index uint64
}

// hintsPerTick is how many writes of entries also store the commit index between
// two ticks. After a crash, only that tells committed entries from the others.
// The second write of a burst stores that the first one is committed.
const hintsPerTick = 2

// committed is the last entry of the log that is known to be committed.
func (r *replica) committed() uint64 {
	if r.log.hard.Commit > r.applied {
		return r.log.hard.Commit
	}
	return r.applied
}

// agreesWith is whether the core may take an append. If a differing entry is not
// committed by its sender, that may only be a deposed leader.
func (r *replica) agreesWith(m *raftpb.Message) bool {
	index := r.firstDifference(m)
	if index != 0 && index <= m.GetCommit() {
		panic(conflict{r.slot, m.GetFrom(), index})
	}
	return index == 0 || m.GetTerm() < r.log.hard.Term // The core refuses an old term.
}

// firstDifference is an index at which the sender has another entry than this
// replica has committed, or another one of the same term; 0: none is known.
func (r *replica) firstDifference(m *raftpb.Message) uint64 {
	if m.GetLogTerm() != 0 && r.contradicts(place{m.GetIndex(), m.GetLogTerm()}) {
		return m.GetIndex()
	}
	for i := 0; i < len(m.Entries) && m.Entries[i].GetIndex() <= r.log.last(); i++ {
		e := m.Entries[i]
		at := place{e.GetIndex(), e.GetTerm()}
		sum, known := r.log.checksums[at]
		if r.contradicts(at) || known && sum != crc32.ChecksumIEEE(e.Data) {
			return e.GetIndex()
		}
	}
	return 0
}

func (r *replica) contradicts(theirs place) bool {
	if theirs.index < r.log.start.index {
		return theirs.term > r.log.start.term
	}
	return theirs.index <= r.committed() && theirs.term != r.log.term(theirs.index)
}

// noteChecksum remembers the entry that follows the empty first one of its term.
// A member that has forgotten its vote lets both histories use the same term.
func (t *tail) noteChecksum(e *raftpb.Entry) {
	if e.GetIndex() >= t.start.index+2 && t.term(e.GetIndex()-2) != e.GetTerm() && t.term(e.GetIndex()-1) == e.GetTerm() {
		t.checksums[place{e.GetIndex(), e.GetTerm()}] = crc32.ChecksumIEEE(e.Data)
	}
}

// asksForEntries answers the heartbeat of a leader whose term precedes a
// committed entry, if no leader was heard since the start. The core would depose
// that leader before its entries are compared, and this replica could then lead
// a majority that has another history. The answer confirms no read.
func (r *replica) asksForEntries(m *raftpb.Message, out *output) bool {
	if r.lastLeader != raft.None || m.GetTerm() >= r.log.term(r.committed()) {
		return false
	}
	r.send(&raftpb.Message{Type: raftpb.MsgHeartbeatResp.Enum(),
		From: new(r.self), To: new(m.GetFrom()), Term: new(m.GetTerm())}, out)
	return true
}

// hintCommit adds the commit index to the write of the entries from `first` on.
// It names none of those, because a crash may keep the ones that they replace.
func (r *replica) hintCommit(first uint64, out *output) {
	hard := r.log.hard
	if hard.Commit >= first {
		hard.Commit = first - 1
	}
	if r.hints < hintsPerTick && hard.Commit > r.hinted {
		r.hints++
		r.hinted = hard.Commit
		r.storeHard(hard, out)
	}
}
