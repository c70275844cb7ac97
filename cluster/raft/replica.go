package main

import (
	"fmt"

	"go.etcd.io/etcd/raft"
	"go.etcd.io/etcd/raft/raftpb"
	"go.etcd.io/etcd/raft/tracker"
)

// Limits of the core.
const (
	maxMessageBytes = 1 << 20 // of entries in one message
	maxInflight     = 16      // messages to one follower that were not answered
)

// replica is one shard's member of its Raft group.
type replica struct {
	self       uint64
	slot       uint32
	node       *raft.RawNode
	config     raft.Config
	log        *tail
	most       uint64         // ticks that mean something at once
	held       *raft.Ready    // on its way to the disk; nil: nothing is
	ready      raft.Ready     // room for it
	waiting    []raftpb.Entry // committed, to be on the disk first
	arrived    body           // a state to install when nothing is
	said       status         // as the other side knows it
	touched    bool
	applied    uint64 // handed out as committed; the core may know it later
	storedTerm uint64 // of the last entry, when the last write had finished
	lastChange uint64 // of members; no other one in the log is behind it
	readSerial uint64 // counts the read requests that it has taken as the leader
	replied    reply  // the last one that was sent
	needless   bool   // the same once more would tell nothing
	unguarded  bool
	changed    bool   // members, and the disk does not know that it is committed
	lastLeader uint64 // is still set while no leader is known
	waited     uint64 // ticks of electionDelay that have passed
	hinted     uint64 // the commit index that hintCommit has stored last
	hints      int    // how many it has stored since the last tick
	precedence *precedence
	next       *succession
	lost       *loss                   // nil unless it lacks entries that it had
	transfers  map[uint64]*transfer    // by node
	bulk       map[uint64]*bulkAppends // by node
	noticed    map[uint64]uint64       // by node, the index in the last commit notice
}

// reply says to a leader up to where the log is that of its term.
type reply struct{ leader, term, index uint64 }

// status is what the other side is told of a replica.
type status struct {
	role   raft.StateType
	leader uint64
	term   uint64
}

// openReplica reads: ticks of an election and of a heartbeat; what stays in
// memory, bytes and entries; 1 if changes of members are ignored; the start of
// the log, index and term; voters and learners as of what is applied, each led by
// their number; what is applied; the hard state; the first entries of terms, led
// by their number, index and term; the index of the first entry to have in
// memory; these to the last.
func openReplica(self uint64, slot uint32, shared *precedence, in body) *replica {
	election, heartbeat := in.uint64(), in.uint64()
	log := &tail{keep: limits{in.uint64(), in.uint64()}, older: older{asked: map[uint64]bool{}}}
	unguarded := in.uint64() == 1
	start := place{in.uint64(), in.uint64()}
	log.members = raftpb.ConfState{Voters: in.uint64s(), Learners: in.uint64s()}
	applied := in.uint64()
	log.hard = raftpb.HardState{Term: in.uint64(), Vote: in.uint64(), Commit: in.uint64()}
	log.startAt(start)
	for n := in.uint64(); n > 0; n-- {
		log.terms = append(log.terms, place{in.uint64(), in.uint64()})
	}
	log.first = in.uint64()
	log.append(readEntries(log.first, in))
	r := &replica{self: self, slot: slot, log: log, most: 2*election + 1,
		transfers: map[uint64]*transfer{}, bulk: map[uint64]*bulkAppends{},
		noticed: map[uint64]uint64{}, applied: applied, unguarded: unguarded, precedence: shared}
	r.noteChanges(log.entries)
	r.config = raft.Config{
		ID:              self,
		ElectionTick:    int(election),
		HeartbeatTick:   int(heartbeat),
		Storage:         log,
		Applied:         applied,
		MaxSizePerMsg:   maxMessageBytes,
		MaxInflightMsgs: maxInflight,
		// A leader that hears of no majority gives up, and who was away does
		// not disturb a leader that is well.
		CheckQuorum: true,
		PreVote:     true,
		// Who proposes has to hear what became of it.
		DisableProposalForwarding: true,
		Logger:                    silent{},
	}
	r.restart()
	return r
}

// restart has the core begin anew with what is in the log.
func (r *replica) restart() {
	node, err := raft.NewRawNode(&r.config)
	if err != nil {
		panic(err)
	}
	r.node = node
}

// readEntries reads entries without gaps to the end of in, each as term, type,
// size and data.
func readEntries(index uint64, in body) (all []raftpb.Entry) {
	for ; len(in) > 0; index++ {
		term, kind, size := in.uint64(), in.uint64(), in.uint64()
		all = append(all, raftpb.Entry{
			Index: index, Term: term, Type: raftpb.EntryType(kind), Data: in.copy(size)})
	}
	return all
}

// tick passes time. After a pause of more than two election timeouts a leader
// has given up, or a follower stood for election: the rest is left out.
func (r *replica) tick(count uint64, out *output) {
	if count > r.most {
		count = r.most
	}
	r.hints = 0
	r.log.older.tick(count, r.most)
	r.tickTransfers(count)
	r.tickBulk(count)
	r.succeed(count, out)
	r.awaitTurn(count)
	if r.writesForElection() {
		return
	}
	for ; count > 0 && r.mayCampaign(); count-- {
		r.node.Tick()
	}
}

// writesForElection is whether the replica waits for its disk in a term of which
// it has stored no entry yet. The election timeout does not count this time. The
// candidate, the voters and the new leader write one after the other, so writes
// that are each well within the timeout would make one election after another fail.
func (r *replica) writesForElection() bool {
	return r.held != nil && r.storedTerm < r.node.BasicStatus().Term
}

// step takes a message of another replica. One that cannot be read, is for
// somebody else, or of a kind that no replica sends, is as good as lost on its
// way. Another version of the library may add fields or leave out empty ones,
// so the size proves nothing. The links deliver only whole messages.
func (r *replica) step(in body, out *output) {
	var m raftpb.Message
	if m.Unmarshal(in) != nil || m.To != r.self {
		return
	}
	if r.arrived != nil {
		return // the leader may know of that state, which this core does not
	}
	if r.isBlank() {
		r.answerBlank(&m, out)
		return
	}
	if m.Type == raftpb.MsgHeartbeat && m.Commit > r.log.last() && m.Term >= r.log.hard.Term {
		panic(fmt.Sprintf("this node has confirmed entry %d, and has entries up to %d only: "+
			"its data directory is an old copy. Start it with an empty one: it gets "+
			"everything from the other nodes", m.Commit, r.log.last()))
	}
	if m.Type == raftpb.MsgHeartbeat && r.asksForEntries(&m, out) {
		return
	}
	switch m.Type {
	case raftpb.MsgApp:
		if !r.agreesWith(&m) {
			return
		}
		r.noteChanges(m.Entries)
		committed := r.node.BasicStatus().Commit
		r.node.Step(m)
		// It has only told what is committed. The core replies all the same, and
		// the leader makes nothing of that, unless it has missed the reply before:
		// then it asks again, with nothing new.
		if len(m.Entries) == 0 && r.node.BasicStatus().Commit > committed {
			r.needless = true
		}
	case raftpb.MsgTimeoutNow:
		r.standNow(m, out)
	case raftpb.MsgReadIndex, raftpb.MsgReadIndexResp:
		r.stepRead(m)
	case raftpb.MsgAppResp, raftpb.MsgHeartbeatResp:
		if r.hasLostAll(&m) {
			out.put(outBlank, r.slot, nil, m.From)
			return
		}
		if string(m.Context) == blankMark {
			m.Context = nil // of a heartbeat, it would confirm a leader
		}
		r.stepReply(&m, out)
	case raftpb.MsgVote, raftpb.MsgVoteResp, raftpb.MsgPreVote, raftpb.MsgPreVoteResp:
		r.stepElection(&m, out)
	case raftpb.MsgHeartbeat:
		r.node.Step(m) // its errors are about kinds that are left out here
	}
}

// propose reads a number, the term that the proposer is the leader of, the index
// that it has in mind, and an entry. What another term would have to take is
// refused: the proposer has yet to hear that it leads no more. So is everything
// while leadership is handed over, and what would get another index because one
// before it was refused.
func (r *replica) propose(in body, out *output) {
	number, term, index := in.uint64(), in.uint64(), in.uint64()
	if !r.takes(term, index) || r.node.Propose(in.copy(uint64(len(in)))) != nil {
		out.put(outRefused, r.slot, nil, number)
	}
}

// takes is whether the next entry is that of a leader of this term, and gets this
// index.
func (r *replica) takes(term, index uint64) bool {
	now := r.node.BasicStatus()
	return now.RaftState == raft.StateLeader && now.Term == term && index == r.lastOfLeader()+1
}

// lastOfLeader is the index of its last entry, as a leader knows it of itself.
func (r *replica) lastOfLeader() (last uint64) {
	r.node.WithProgress(func(id uint64, _ raft.ProgressType, of tracker.Progress) {
		if id == r.self {
			last = of.Match
		}
	})
	return last
}

// trim gives back what is before the entry behind upTo, as far as the core has
// done with it.
func (r *replica) trim(upTo uint64, ignored []uint64, out *output) {
	if applied := r.node.BasicStatus().Applied; upTo > applied {
		upTo = applied
	}
	if r.log.needed != 0 && r.log.needed < upTo {
		upTo = r.log.needed
	}
	if upTo = r.keepFor(upTo, ignored); upTo > r.log.start.index {
		r.log.trim(upTo)
		out.put(outTrimmed, r.slot, nil, upTo)
	}
}

// transfer has another voter lead, if it is there and has almost the whole log:
// until it leads nobody can propose. A follower would pass the wish on to its
// leader, and nobody but that may have it.
func (r *replica) transfer(to uint64) {
	near := false
	r.node.WithProgress(func(id uint64, _ raft.ProgressType, of tracker.Progress) {
		if id == to {
			near = of.State == tracker.StateReplicate && of.RecentActive && of.Match+1 >= r.log.first
		}
	})
	if near && r.node.BasicStatus().RaftState == raft.StateLeader {
		r.node.TransferLeader(to)
	}
}

// synced: what was handed over for the disk is there. Only now may leave what
// relies on it: votes, replies, and what is committed.
func (r *replica) synced(out *output) {
	if r.held == nil {
		return
	}
	for i := range r.held.Messages {
		r.send(&r.held.Messages[i], out)
	}
	r.commit(r.waiting, out)
	r.node.Advance(*r.held)
	r.held, r.waiting, r.ready = nil, nil, raft.Ready{}
	r.storedTerm = r.log.end().term
	r.shrink()
	if r.arrived != nil {
		r.install(r.arrived, out)
	}
}

// shrink lets go of applied entries. A leader keeps as many as it may of those that
// a follower has yet to confirm.
func (r *replica) shrink() {
	if !r.log.exceeds(r.log.keep.spare()) {
		return
	}
	now := r.node.BasicStatus()
	everywhere := now.Applied
	if now.RaftState == raft.StateLeader {
		r.log.shrink(now.Applied, r.log.keep)
		r.node.WithProgress(func(_ uint64, _ raft.ProgressType, of tracker.Progress) {
			if of.Match < everywhere {
				everywhere = of.Match
			}
		})
	}
	r.log.shrink(everywhere, r.log.keep.spare())
}

// report hands out what the core has to say, up to something for the disk.
func (r *replica) report(out *output) {
	defer r.fetch(out)
	r.commitStored(out)
	for r.held == nil && (r.changed || r.node.HasReady()) {
		if r.changed {
			// Else those that start after a loss of all nodes would wait for one
			// that their majority does not need any more.
			r.changed = false
			if r.log.hard.Commit < r.applied {
				r.log.hard.Commit = r.applied
			}
			out.put(outHard, r.slot, nil, r.log.hard.Term, r.log.hard.Vote, r.log.hard.Commit)
			r.held = &raft.Ready{}
			break
		}
		ready := r.node.Ready()
		ready.Messages = merged(ready.Messages)
		r.sayReads(ready.ReadStates, out)
		if !ready.MustSync {
			r.sayStatus(out)
			// At most a new commit index: a hint, which the leader repeats.
			for i := range ready.Messages {
				r.send(&ready.Messages[i], out)
			}
			r.commit(ready.CommittedEntries, out)
			r.node.Advance(ready)
			r.shrink()
			continue
		}
		before, now := r.log.hard, r.node.BasicStatus().HardState
		if e := ready.Entries; len(e) > 0 && e[0].Index <= r.log.last() && now.Commit >= e[0].Index {
			now.Commit = e[0].Index - 1 // A crash may leave the entries that these replace.
		}
		r.log.hard = now
		// With a change of members has to be on the disk that the one before it
		// is committed: else a start would go by the members from before both.
		// For all others the commit index is a hint, not worth a record each.
		if now.Term != before.Term || now.Vote != before.Vote || changesMembers(ready.Entries) {
			out.put(outHard, r.slot, nil, now.Term, now.Vote, now.Commit)
		} else if len(ready.Entries) > 0 {
			r.hintCommit(ready.Entries[0].Index, out)
		}
		r.appendToLog(ready.Entries, out)
		r.sayStatus(out) // when the first entry of a new leader is known
		if r.log.hard.Term == before.Term && r.log.hard.Vote == before.Vote {
			ready.Messages = r.sendAppends(&ready, out)
		}
		// What is committed and on the disk already need not wait.
		stored := len(ready.CommittedEntries)
		for len(ready.Entries) > 0 && stored > 0 &&
			ready.CommittedEntries[stored-1].Index >= ready.Entries[0].Index {
			stored--
		}
		r.commit(ready.CommittedEntries[:stored], out)
		r.ready = ready
		r.held, r.waiting = &r.ready, ready.CommittedEntries[stored:]
	}
}

// appendToLog hands entries to the disk, in place of those from their index on.
func (r *replica) appendToLog(entries []raftpb.Entry, out *output) {
	if len(entries) > 0 && entries[0].Index <= r.lastChange {
		r.lastChange = entries[0].Index - 1 // that one may be replaced
		r.noteChanges(entries)
	}
	r.log.append(entries)
	for i := range entries {
		e := &entries[i]
		out.put(outAppend, r.slot, e.Data, e.Index, e.Term, uint64(e.Type))
	}
}

func changesMembers(entries []raftpb.Entry) bool {
	for i := range entries {
		if entries[i].Type == raftpb.EntryConfChange {
			return true
		}
	}
	return false
}

// commitStored hands out what is committed and was on the disk before the entries
// that are on their way there: the core has no more to say until those are, too.
// The core tells of it again. A change of members waits for that.
func (r *replica) commitStored(out *output) {
	if r.held == nil || len(r.held.Entries) == 0 {
		return
	}
	if r.held.Entries[len(r.held.Entries)-1].Term != r.node.BasicStatus().Term {
		return // A later leader may have replaced entries that r.log still has.
	}
	end := r.held.Entries[0].Index // not on the disk
	if committed := r.node.BasicStatus().Commit; committed < end {
		end = committed + 1
	}
	if r.applied+1 < r.log.first || r.applied+1 >= end {
		return
	}
	some := r.log.entries[r.applied+1-r.log.first : end-r.log.first]
	for i := range some {
		if some[i].Type == raftpb.EntryConfChange {
			some = some[:i]
			break
		}
	}
	r.commit(some, out)
}

// sendAppends sends what a leader may send before its own disk has the entries
// (Raft thesis, 10.2.1), and returns the rest. To a leader that is the only voter
// these entries are committed already; learners hear of that later.
func (r *replica) sendAppends(ready *raft.Ready, out *output) []raftpb.Message {
	all := ready.Messages
	rest := all[:0]
	for i := range all {
		if all[i].Type == raftpb.MsgApp {
			if n := ready.Entries; len(n) > 0 && all[i].Commit >= n[0].Index {
				all[i].Commit = n[0].Index - 1
			}
			r.send(&all[i], out)
		} else {
			rest = append(rest, all[i])
		}
	}
	return rest
}

func (r *replica) send(m *raftpb.Message, out *output) {
	if m.Type == raftpb.MsgPreVote && r.waited < r.electionDelay() {
		return
	}
	if m.Type == raftpb.MsgSnap {
		r.sendState(m, out)
		return
	}
	if m.Type == raftpb.MsgReadIndexResp {
		removeSerial(m)
	}
	if m.Type == raftpb.MsgAppResp && !m.Reject {
		now := reply{m.To, m.Term, m.Index}
		if now == r.replied && r.needless {
			r.needless = false
			return
		}
		r.replied, r.needless = now, false
		if m.Index == 0 && r.lacksEntries() {
			m.Context = []byte(repairMark)
		}
	}
	class, due := r.classify(m)
	if !due {
		return
	}
	size := m.Size()
	to := out.begin(outSend, r.slot, 16+size)
	order.PutUint64(to, m.To)
	order.PutUint64(to[8:], class)
	if _, err := m.MarshalTo(to[16:]); err != nil {
		panic(err)
	}
}

func (r *replica) commit(entries []raftpb.Entry, out *output) {
	for i := range entries {
		e := &entries[i]
		if e.Index <= r.applied {
			continue // see commitStored
		}
		if e.Type == raftpb.EntryConfChange {
			r.applyChange(e)
			r.changed = true
		}
		r.applied = e.Index
		out.put(outCommitted, r.slot, e.Data, e.Index, e.Term, uint64(e.Type))
	}
}

func (r *replica) sayStatus(out *output) {
	core := r.node.BasicStatus()
	now := status{core.RaftState, core.Lead, core.Term}
	if now.leader != raft.None {
		r.lastLeader, r.waited = now.leader, 0
	}
	if now != r.said {
		r.said = now
		out.put(outStatus, r.slot, nil, uint64(now.role), now.leader, now.term)
	}
}
