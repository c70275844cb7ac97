package main

import (
	"go.etcd.io/raft/v3"
	"go.etcd.io/raft/v3/raftpb"
)

// A replica that has lost entries to a damaged disk still knows where its log
// ended. Until it has got as far again, it votes as if it had them, and leads
// nothing (ADR 71).

// repairMark is on the reply with which such a replica ends a leader's term.
const repairMark = "repair"

// lentBytesMax limits the entries in one refusal of a vote.
const lentBytesMax = 8 << 20

// loss is what a replica remembers of its earlier log.
type loss struct {
	end    place
	commit uint64
	spare  []spareEntry // those that were intact; ascending, with gaps
}

type spareEntry struct {
	*raftpb.Entry
	previousTerm uint64
}

func placeOf(e *raftpb.Entry) place { return place{e.GetIndex(), e.GetTerm()} }

// before is whether a log that ends here is less up to date than the other.
func (p place) before(other place) bool {
	return p.term < other.term || p.term == other.term && p.index < other.index
}

func (t *tail) has(at place) bool { return at.index <= t.last() && t.term(at.index) == at.term }

func (t *tail) end() place { return place{t.last(), t.term(t.last())} }

// readLoss reads the index and term of the end, the commit index, and entries,
// each as index, the term before it, term, type, size and data.
func readLoss(in body) *loss {
	lost := &loss{end: place{in.uint64(), in.uint64()}, commit: in.uint64()}
	for len(in) > 0 {
		index, previousTerm := in.uint64(), in.uint64()
		lost.spare = append(lost.spare, spareEntry{in.entry(index), previousTerm})
	}
	return lost
}

func (r *replica) lacksEntries() bool {
	if r.lost != nil && !r.log.end().before(r.lost.end) {
		r.lost = nil
	}
	return r.lost != nil
}

// mayCampaign is false for a sole voter that lacks entries, which would win
// without asking. Others ask in vain, and may be lent entries for it.
func (r *replica) mayCampaign() bool {
	voters := r.log.members.Voters
	return !r.lacksEntries() || len(voters) != 1 || voters[0] != r.self
}

// stepElection takes the requests for votes, and their answers.
func (r *replica) stepElection(m *raftpb.Message, out *output) {
	asks := m.GetType() == raftpb.MsgVote || m.GetType() == raftpb.MsgPreVote
	switch {
	case !asks && len(m.Entries) > 0:
		r.borrow(m, out)
	case !asks && !m.GetReject() && r.lacksEntries():
	case asks && r.lacksEntries() && (place{m.GetIndex(), m.GetLogTerm()}).before(r.lost.end):
		r.lend(m, out)
	default:
		r.node.Step(m)
	}
}

// lend refuses a vote with the entries that continue the candidate's log.
func (r *replica) lend(m *raftpb.Message, out *output) {
	answer := &raftpb.Message{Type: raftpb.MsgPreVoteResp.Enum(), From: new(r.self), To: new(m.GetFrom()),
		Term: new(r.log.hard.Term), Reject: new(true), Commit: new(r.lost.commit)}
	theirs, size := place{m.GetIndex(), m.GetLogTerm()}, 0
	for i := range r.lost.spare {
		e := &r.lost.spare[i]
		if !theirs.before(placeOf(e.Entry)) {
			continue
		}
		if len(answer.Entries) == 0 && e.GetIndex() <= m.GetIndex()+1 {
			answer.Index, answer.LogTerm = new(e.GetIndex()-1), new(e.previousTerm)
		} else if e.GetIndex() != answer.GetIndex()+uint64(len(answer.Entries))+1 || size > lentBytesMax {
			break
		}
		answer.Entries = append(answer.Entries, e.Entry)
		size += len(e.Data)
	}
	if len(answer.Entries) > 0 {
		r.send(answer, out)
	}
}

// borrow takes lent entries if they make the log more up to date. It then has
// every committed entry that it had before.
func (r *replica) borrow(m *raftpb.Message, out *output) {
	r.report(out)
	now, entries := r.node.BasicStatus(), m.Entries
	end := placeOf(entries[len(entries)-1])
	if !r.disk.isIdle() || now.RaftState != raft.StatePreCandidate || !r.log.end().before(end) ||
		m.GetIndex() < r.log.start.index || m.GetIndex() > r.log.last() || r.log.term(m.GetIndex()) != m.GetLogTerm() {
		return
	}
	for r.log.has(placeOf(entries[0])) {
		entries = entries[1:]
	}
	first, hard := entries[0].GetIndex(), hardStateOf(now)
	if first <= hard.Commit {
		return
	}
	replaces := first <= r.log.last()
	if replaces { // A leader of this term may count on the entries that go.
		hard.Term, hard.Vote = hard.Term+1, raft.None
	}
	if hard.Term < end.term {
		hard.Term, hard.Vote = end.term, raft.None
	}
	stored := hard.Commit
	if hard.Commit < m.GetCommit() {
		hard.Commit = m.GetCommit()
	}
	if hard.Commit > end.index {
		hard.Commit = end.index
	}
	if !replaces { // A crash may leave the entries that these replace.
		stored = hard.Commit
	}
	r.log.hard = hard
	r.storeHard(hardState{hard.Term, hard.Vote, stored}, out)
	r.noteChanges(entries)
	r.storeEntries(entries, out)
	r.endWrite(write{halts: true})
	r.config.Applied = r.applied
	r.restart()
	r.sayStatus(r.node.BasicStatus(), out)
}

// stepReply takes a follower's reply. A leader whose term ends only so that it
// forgets what a repaired follower had confirmed stands again at once.
func (r *replica) stepReply(m *raftpb.Message, out *output) {
	mayEndTerm := string(m.Context) == repairMark &&
		r.node.BasicStatus().RaftState == raft.StateLeader
	r.node.Step(m)
	if mayEndTerm && r.node.BasicStatus().RaftState == raft.StateFollower {
		r.standNow(m.GetFrom(), m.GetTerm(), out)
	}
}
