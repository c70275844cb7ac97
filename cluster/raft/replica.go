package main

import (
	"fmt"

	"go.etcd.io/raft/v3"
	"go.etcd.io/raft/v3/raftpb"
	"go.etcd.io/raft/v3/tracker"
	"google.golang.org/protobuf/proto"
)

// Limits of the core.
const (
	maxMessageBytes = 1 << 20 // of entries in one message
	// Of the messages to one follower that were not answered. On a slow disk, each
	// node keeps a dozen small entries in flight.
	maxInflight      = 128
	maxInflightBytes = 16 << 20
)

// replica is one shard's member of its Raft group.
type replica struct {
	self       uint64
	slot       uint32
	node       *raft.RawNode
	config     raft.Config
	log        *tail
	most       uint64 // ticks that mean something at once
	disk       disk
	arrived    body   // a state to install when no write is in flight
	said       status // as the other side knows it
	touched    bool
	applied    uint64 // handed out as committed; the core may know it later
	proposed   place  // the last entry that the core has taken from this replica
	lastChange uint64 // of members; no other one in the log is behind it
	replied    reply  // the last one that the core has made
	needless   bool   // the same once more would tell nothing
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
// memory, bytes and entries; the start of the log, index and term;
// voters and learners as of what is applied, each led by
// their number; what is applied; the hard state; the first entries of terms, led
// by their number, index and term; the index of the first entry to have in
// memory; these to the last.
func openReplica(self uint64, slot uint32, shared *precedence, in body) *replica {
	election, heartbeat := in.uint64(), in.uint64()
	log := &tail{keep: limits{in.uint64(), in.uint64()}, older: older{asked: map[uint64]bool{}}}
	start := place{in.uint64(), in.uint64()}
	log.members = &raftpb.ConfState{Voters: in.uint64s(), Learners: in.uint64s()}
	applied := in.uint64()
	log.hard = hardState{Term: in.uint64(), Vote: in.uint64(), Commit: in.uint64()}
	log.startAt(start)
	for n := in.uint64(); n > 0; n-- {
		log.terms = append(log.terms, place{in.uint64(), in.uint64()})
	}
	log.first = in.uint64()
	log.append(readEntries(log.first, in))
	r := &replica{self: self, slot: slot, log: log, most: 2*election + 1,
		transfers: map[uint64]*transfer{}, bulk: map[uint64]*bulkAppends{},
		noticed: map[uint64]uint64{}, applied: applied, precedence: shared}
	r.noteChanges(log.entries)
	r.disk.stored = log.end()
	r.config = raft.Config{
		ID:                 self,
		ElectionTick:       int(election),
		HeartbeatTick:      int(heartbeat),
		Storage:            log,
		Applied:            applied,
		MaxSizePerMsg:      maxMessageBytes,
		MaxInflightMsgs:    maxInflight,
		MaxInflightBytes:   maxInflightBytes,
		AsyncStorageWrites: true,
		StepDownOnRemoval:  true,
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
func readEntries(index uint64, in body) (all []*raftpb.Entry) {
	for ; len(in) > 0; index++ {
		all = append(all, in.entry(index))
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
	r.watchDisk(count)
	if r.writesForElection() {
		return
	}
	for ; count > 0 && r.mayCampaign(); count-- {
		r.node.Tick()
	}
}

// writesForElection is whether a voter waits for its disk in a term of which
// it has stored no entry yet. The election timeout does not count this time. The
// candidate, the voters and the new leader write one after the other, so writes
// that are each well within the timeout would make one election after another fail.
func (r *replica) writesForElection() bool {
	if r.disk.isIdle() {
		return false
	}
	now := r.node.BasicStatus()
	return now.RaftState != raft.StateLeader && r.disk.stored.term < now.GetTerm()
}

// step takes a message of another replica. One that cannot be read, is for
// somebody else, or of a kind that no replica sends, is as good as lost on its
// way. Another version of the library may add fields or leave out empty ones,
// so the size proves nothing. The links deliver only whole messages.
func (r *replica) step(in body, out *output) {
	m := &raftpb.Message{}
	if (proto.UnmarshalOptions{DiscardUnknown: true}).Unmarshal(in, m) != nil ||
		m.GetTo() != r.self || m.GetFrom() == r.self {
		return
	}
	if r.arrived != nil {
		return // the leader may know of that state, which this core does not
	}
	if r.isBlank() {
		r.answerBlank(m, out)
		return
	}
	if m.GetType() == raftpb.MsgHeartbeat && m.GetCommit() > r.log.last() && m.GetTerm() >= r.log.hard.Term {
		panic(fmt.Sprintf("this node has confirmed entry %d, and has entries up to %d only: "+
			"its data directory is an old copy. Start it with an empty one: it gets "+
			"everything from the other nodes", m.GetCommit(), r.log.last()))
	}
	if m.GetType() == raftpb.MsgHeartbeat && r.asksForEntries(m, out) {
		return
	}
	switch m.GetType() {
	case raftpb.MsgApp:
		if !r.agreesWith(m) {
			return
		}
		r.noteChanges(m.Entries)
		committed := r.node.BasicStatus().GetCommit()
		r.node.Step(m)
		// It has only told what is committed. The core replies all the same, and
		// the leader makes nothing of that, unless it has missed the reply before:
		// then it asks again, with nothing new.
		if len(m.Entries) == 0 && r.node.BasicStatus().GetCommit() > committed {
			r.needless = true
		}
	case raftpb.MsgTimeoutNow:
		r.standNow(m.GetFrom(), m.GetTerm(), out)
	case raftpb.MsgReadIndex, raftpb.MsgReadIndexResp:
		r.stepRead(m)
	case raftpb.MsgAppResp, raftpb.MsgHeartbeatResp:
		if r.hasLostAll(m) {
			out.put(outBlank, r.slot, nil, m.GetFrom())
			return
		}
		if m.GetType() == raftpb.MsgHeartbeatResp && len(m.Context) != numberSize {
			m.Context = nil // The core reads its own number there, and nothing else.
		}
		r.stepReply(m, out)
	case raftpb.MsgVote, raftpb.MsgVoteResp, raftpb.MsgPreVote, raftpb.MsgPreVoteResp:
		r.stepElection(m, out)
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
	if !r.takes(term, index) || r.node.Propose(in) != nil { // The core copies the entry.
		out.put(outRefused, r.slot, nil, number)
		return
	}
	r.proposed = place{index, term}
}

// takes is whether the next entry is that of a leader of this term, and gets this
// index.
func (r *replica) takes(term, index uint64) bool {
	now := r.node.BasicStatus()
	last := r.log.end() // It lacks the proposals of this turn.
	if last.before(r.proposed) {
		last = r.proposed
	}
	return now.RaftState == raft.StateLeader && now.GetTerm() == term && r.arrived == nil &&
		last == place{index - 1, term}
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

// report hands out what the core has to say. It waits for no write.
func (r *replica) report(out *output) {
	if !r.disk.isIdle() && r.disk.writes[0].halts {
		return
	}
	for r.node.HasReady() {
		ready := r.node.Ready()
		core := r.node.BasicStatus() // What follows may move the core on.
		r.sayReads(ready.ReadStates, out)
		var committed *raftpb.Message
		var toOthers []*raftpb.Message
		for _, m := range ready.Messages {
			switch m.GetTo() {
			case raft.LocalAppendThread:
				r.store(m, hardStateOf(core), out)
			case raft.LocalApplyThread:
				committed = m
			default:
				toOthers = append(toOthers, m)
			}
		}
		r.sayStatus(core, out)
		if committed != nil {
			r.commit(committed.Entries, out)
			r.deliver(committed.Responses, out)
		}
		if gate := r.disk.gate(); gate != nil {
			gate.messages = append(gate.messages, toOthers...)
		} else {
			r.deliver(toOthers, out)
		}
	}
	r.commitAhead(out)
	r.shrink()
	r.fetch(out)
}

func (r *replica) send(m *raftpb.Message, out *output) {
	if m.GetType() == raftpb.MsgPreVote && r.waited < r.electionDelay() || r.hidesFromPeers(m) {
		return
	}
	if m.GetType() == raftpb.MsgSnap {
		r.sendState(m, out)
		return
	}
	if m.GetType() == raftpb.MsgAppResp && !m.GetReject() && m.GetIndex() == 0 && r.lacksEntries() {
		m.Context = []byte(repairMark)
	}
	class, due := r.classify(m)
	if !due {
		return
	}
	to := out.begin(outSend, r.slot, 16+proto.Size(m))
	order.PutUint64(to, m.GetTo())
	order.PutUint64(to[8:], class)
	if _, err := (proto.MarshalOptions{UseCachedSize: true}).MarshalAppend(to[16:16], m); err != nil {
		panic(err)
	}
}

func (r *replica) commit(entries []*raftpb.Entry, out *output) {
	changed := false
	for _, e := range entries {
		if e.GetIndex() <= r.applied {
			continue // see commitAhead
		}
		if changesMembers(e) {
			r.applyChange(e)
			changed = true
		}
		r.applied = e.GetIndex()
		out.putEntry(outCommitted, r.slot, e)
	}
	if changed {
		// Else those that start after a loss of all nodes would wait for one
		// that their majority does not need any more.
		r.log.hard.Commit = r.committed()
		r.storeHard(r.log.hard, out)
		r.endWrite(write{gates: true})
	}
}

func (r *replica) sayStatus(core raft.BasicStatus, out *output) {
	now := status{core.RaftState, core.Lead, core.GetTerm()}
	if now.leader != raft.None {
		r.lastLeader, r.waited = now.leader, 0
	}
	if now != r.said {
		r.said = now
		out.put(outStatus, r.slot, nil, uint64(now.role), now.leader, now.term)
	}
}
