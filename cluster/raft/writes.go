package main

import (
	"slices"

	"go.etcd.io/raft/v3"
	"go.etcd.io/raft/v3/raftpb"
	"go.etcd.io/raft/v3/tracker"
)

// aheadBytesMax is how much a leader's disk may lag while it goes on applying.
// Beyond that its clients wait, or a slow disk would fill the memory.
const aheadBytesMax = 16 << 20

// write is a run of records that were handed to the disk together.
type write struct {
	records  uint64 // those that are not reported yet
	bytes    uint64
	last     place             // the end of the log on the disk after it
	gates    bool              // no message leaves before it is on the disk
	halts    bool              // the core takes its entries for stored, so it is not asked
	messages []*raftpb.Message // they rely on it
}

// disk is what a replica knows of its writes, which finish in their order.
type disk struct {
	writes  []write // in flight
	bytes   uint64  // of their entries
	stored  place   // up to here, the disk has the replica's present log
	records uint64  // handed over since the last write was formed
	stalled uint64  // ticks without a finished write; see watchDisk
}

func (d *disk) isIdle() bool { return len(d.writes) == 0 }

// replaceFrom notes that no earlier write stores the present entries from there on.
func (d *disk) replaceFrom(kept place) {
	if d.stored.index > kept.index {
		d.stored = kept
	}
	for i := range d.writes {
		if w := &d.writes[i]; w.last.index > kept.index {
			w.last = kept
		}
	}
}

// gate is the last write that all messages wait for, or nil.
func (d *disk) gate() *write {
	for i := range slices.Backward(d.writes) {
		if d.writes[i].gates {
			return &d.writes[i]
		}
	}
	return nil
}

// finish takes the number of further records on the disk, and returns the
// messages that have waited for them.
func (d *disk) finish(records uint64) (released []*raftpb.Message) {
	done := 0
	for ; records > 0 && records >= d.writes[done].records; done++ {
		w := &d.writes[done]
		records -= w.records
		d.stored, d.bytes = w.last, d.bytes-w.bytes
		released = append(released, w.messages...)
	}
	if records > 0 {
		d.writes[done].records -= records
	}
	d.writes, d.stalled = slices.Delete(d.writes, 0, done), 0
	return released
}

func (r *replica) storeHard(hard hardState, out *output) {
	r.disk.records++
	out.put(outHard, r.slot, nil, hard.Term, hard.Vote, hard.Commit)
}

// storeEntries hands entries to the disk, in place of those from their index on.
func (r *replica) storeEntries(entries []*raftpb.Entry, out *output) {
	if len(entries) == 0 {
		return
	}
	kept := entries[0].GetIndex() - 1
	if kept < r.log.last() {
		r.disk.replaceFrom(place{kept, r.log.term(kept)})
	}
	if kept < r.lastChange {
		r.lastChange = kept // that one may be replaced
		r.noteChanges(entries)
	}
	r.log.append(entries)
	r.disk.records += uint64(len(entries))
	for _, e := range entries {
		out.putEntry(outAppend, r.slot, e)
	}
}

// endWrite makes one write of the records since the last one, if there are any.
func (r *replica) endWrite(w write) {
	if d := &r.disk; d.records != 0 {
		w.records, w.last = d.records, r.log.end()
		d.writes, d.bytes, d.records = append(d.writes, w), d.bytes+w.bytes, 0
	}
}

// store carries out the core's MsgStorageAppend. A new commit index alone is not
// written: it is a hint, which the leader repeats.
func (r *replica) store(m *raftpb.Message, now hardState, out *output) {
	before, entries := r.log.hard, m.Entries
	// The core would ask for votes before its own is on the disk. With those of
	// the others, it could then lead the same term again after a crash.
	votes := now.Term != before.Term || now.Vote != before.Vote
	if votes || len(entries) > 0 {
		if len(entries) > 0 && entries[0].GetIndex() <= r.log.last() {
			// A crash may leave the entries that these replace.
			now.Commit = min(now.Commit, entries[0].GetIndex()-1)
		}
		r.log.hard = now
		// With a change of members has to be on the disk that the one before it
		// is committed: else a start would go by the members from before both.
		if votes || slices.ContainsFunc(entries, changesMembers) {
			r.storeHard(now, out)
		} else {
			r.hintCommit(entries[0].GetIndex(), out)
		}
		r.storeEntries(entries, out)
		r.endWrite(write{gates: votes, bytes: costOf(entries)})
	}
	responses := slices.DeleteFunc(m.Responses, r.isNeedless)
	if r.disk.isIdle() {
		r.deliver(responses, out)
	} else {
		last := &r.disk.writes[len(r.disk.writes)-1]
		last.messages = append(last.messages, responses...)
	}
}

// isNeedless is whether a reply only answers a commit notice, and repeats the
// reply before it.
func (r *replica) isNeedless(m *raftpb.Message) bool {
	if m.GetType() != raftpb.MsgAppResp || m.GetReject() || m.GetTo() == r.self {
		return false
	}
	now := reply{m.GetTo(), m.GetTerm(), m.GetIndex()}
	needless := r.needless && now == r.replied
	r.replied, r.needless = now, false
	return needless
}

// synced reads how many further records are on the disk. Only now may votes and
// replies leave that rely on them.
func (r *replica) synced(in body, out *output) {
	r.deliver(r.disk.finish(in.uint64()), out)
	if r.arrived != nil {
		r.install(r.arrived, out)
	}
}

// deliver passes on messages that wait for no write, to the core or to others.
func (r *replica) deliver(all []*raftpb.Message, out *output) {
	for _, m := range merged(all) {
		if m.GetTo() == r.self {
			r.node.Step(m) // It fails only if this replica is no member any more.
		} else {
			r.send(m, out)
		}
	}
}

// commitAhead hands out what a quorum of a leader's followers has stored before
// the leader itself. A change of members waits for its own disk.
func (r *replica) commitAhead(out *output) {
	if r.disk.isIdle() || r.disk.bytes > aheadBytesMax {
		return
	}
	now := r.node.BasicStatus()
	committed := now.GetCommit()
	if now.RaftState != raft.StateLeader || committed <= r.applied {
		return
	}
	some := r.log.entries[r.applied+1-r.log.first : committed+1-r.log.first]
	if change := slices.IndexFunc(some, changesMembers); change >= 0 {
		some = some[:change]
	}
	if len(some) > 0 {
		out.put(outAhead, r.slot, nil)
		r.commit(some, out)
	}
}

// watchDisk counts the ticks for which the disk has finished no write. A leader
// counts them only while another voter has stored more, and then hands over.
func (r *replica) watchDisk(ticks uint64) {
	if r.disk.isIdle() {
		return
	}
	election := uint64(r.config.ElectionTick)
	leads := r.node.BasicStatus().RaftState == raft.StateLeader
	best, most := raft.None, r.disk.stored.index
	r.node.WithProgress(func(id uint64, _ raft.ProgressType, of tracker.Progress) {
		if id != r.self && !of.IsLearner && of.Match > most {
			best, most = id, of.Match
		}
	})
	if leads && best == raft.None {
		return
	}
	r.disk.stalled += min(ticks, election/2) // More is a pause of the whole process.
	if leads && 2*r.disk.stalled >= 3*election {
		r.node.TransferLeader(best)
	}
}

// hidesFromPeers is whether the disk hangs, and a message would say that this
// replica is well. A follower then counts as absent, and a leader that could not
// hand over is replaced by an election.
func (r *replica) hidesFromPeers(m *raftpb.Message) bool {
	kind := m.GetType()
	return r.disk.stalled > r.most &&
		(kind == raftpb.MsgHeartbeat || kind == raftpb.MsgHeartbeatResp || kind == raftpb.MsgApp)
}
