/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * Model of the provider's tie rule (member_provider.c), with the votes of
 * vote.pml and four nodes, so that each half has two.  The provider says yes
 * whenever it is asked, so both halves can be primary.  The check is that no
 * view can grant a lock while a node writes under a lock that the view does not
 * know.
 *
 * A view change is one step, in which any members may miss the COMMIT.  A view
 * takes effect if none misses it.  A restart, a goodbye or the loss of a disk
 * matters only to the next view change, and is part of that step.  A fence
 * restarts the machine, whichever incarnation runs there.  Waiting and the veto
 * only remove steps, and are omitted.
 *
 * BUG=n removes a safeguard.  Bounds: epochs up to EMAX; MISSES views with a
 * missed COMMIT; CHANGES views that remove the absent nodes from the file, or
 * add them again; LEAVES goodbyes; LOSSES new disks; any number of restarts.
 * For symmetry, the halves are 0 1 and 2 3, and only 0 or 2 holds the lock.
 */

#ifndef EMAX
#define EMAX 3
#endif
#ifndef LOSSES
#define LOSSES 0
#endif
#ifndef MISSES
#define MISSES 0
#endif
#ifndef LEAVES
#define LEAVES 0
#endif
#ifndef CHANGES
#define CHANGES 0
#endif
#ifndef BUG
#define BUG 0
#endif

#define ALL	15
#define NONE	4
#define BIT(i)	(1 << (i))
#define HAS(s, i) (((s) >> (i)) & 1)
#define COUNT(s) (HAS(s, 0) + HAS(s, 1) + HAS(s, 2) + HAS(s, 3))
#define WITHIN(a, b) (((a) & ~(b)) == 0)
#define WINS(x, h) (2 * COUNT((x) & (h)) > COUNT(x))
#define HALF(x, h) (2 * COUNT((x) & (h)) == COUNT(x))

/* A view's name orders as prim_cmp() does: by epoch, then by lower leader. */
#define NAME(epoch, leader) (4 * (epoch) + 4 - (leader))
#define EPOCH(name) (((name) - 1) / 4)

typedef node {
	/* On disk. */
	byte promised;
	byte since;	/* its memory begins with this view; 0: none */
	byte base;	/* last primary view; the following are of that view */
	byte members;
	byte same;	/* members that still are in the same incarnation */
	byte left;	/* members that entered it, and then said goodbye */
	byte elect;
	byte suspects;	/* no lock is granted until they are fenced */
	byte attempt;	/* a later view with another electorate (E1) */
	byte attempted;	/* that electorate */
	bit uses;	/* the holder uses a lockspace */

	bit live;	/* it entered base in this incarnation */
	bit synced;	/* base has taken effect */
	bit knows	/* it knows all locks of the holder */
};

node n[4];
byte holder = NONE;
byte misses, changes, leaves, losses;

/* Scratch, always left 0. */
byte s, late, back, blank, gone;	/* of the next view; see CHOOSE */
byte next, i, j, b, p, e, here, elect, suspects;
bit no, disputed, contested, tie, uses, knows;

/* The members of the view of node x that have promised no later one. */
#define VOUCHES(x, y) ((HAS(n[x].same, y) && \
	n[y].promised == EPOCH(n[x].base)) << (y))
#define VOUCHERS(x) (VOUCHES(x, 0) | VOUCHES(x, 1) | VOUCHES(x, 2) | \
	VOUCHES(x, 3))
#define STEADY(x) (n[x].synced && n[x].promised == EPOCH(n[x].base))
/* Ordered messages need all members; grants need the lease (lease.c). */
#define ORDERS(x) (STEADY(x) && VOUCHERS(x) == n[x].members)
#define LEASED(x) (ORDERS(x) || (STEADY(x) && WINS(n[x].elect, VOUCHERS(x))))
#define OPEN(x) (n[x].suspects == 0 || BUG == 6)

#define SAFE(x) assert(holder == NONE || !LEASED(x) || !OPEN(x) || n[x].knows)

inline check() {
	SAFE(0); SAFE(1); SAFE(2); SAFE(3)
}

inline restart(x) {
	printf("%d restarts\n", x);
	n[x].live = 0;
	n[x].synced = 0;
	n[x].knows = 0;
	for (j : 0 .. 3) {
		n[j].same = n[j].same & ~BIT(x);
		n[j].uses = n[j].uses && holder != x;
		n[j].knows = n[j].knows && holder != x
	}
	j = 0;
	holder = (holder == x -> NONE : holder)
}

inline leave(x) {
	for (j : 0 .. 3) {
		if
		:: n[j].base == n[x].base -> n[j].left = n[j].left | BIT(x)
		:: else
		fi
	}
	restart(x)
}

inline lose(x) {
	printf("%d has a new disk\n", x);
	n[x].promised = 0; n[x].since = 0; n[x].base = 0; n[x].members = 0;
	n[x].same = 0; n[x].left = 0; n[x].elect = 0; n[x].suspects = 0;
	n[x].attempt = 0; n[x].attempted = 0; n[x].uses = 0
}

/* The view of node x fences node y. */
inline fence(x, y) {
	printf("%d fences %d\n", x, y);
	for (j : 0 .. 3) {
		if
		:: HAS(n[x].members, j) ->
			n[j].suspects = n[j].suspects & ~BIT(y)
		:: else
		fi
	}
	restart(y);
	check()
}

inline grant(x) {
	printf("%d takes a lock\n", x);
	holder = x;
	for (j : 0 .. 3) {
		n[j].knows = HAS(n[x].members, j);
		n[j].uses = n[j].uses || n[j].knows
	}
	j = 0;
	check()
}

/* What the nodes know after the restarts and goodbyes of this step. */
#define LIVE(x) (n[x].live && !HAS(back, x))
#define SAME(x) (n[x].same & ~back)
#define LEFT(x) (n[x].left | gone)
#define KEPT(x) (HAS(s, x) && !HAS(blank, x))

/* e: the epoch.  b has the newest base, and p the newest state, or is NONE. */
inline survey() {
	b = NONE;
	p = NONE;
	for (i : 0 .. 3) {
		if
		:: KEPT(i) ->
			e = (n[i].promised >= e -> n[i].promised + 1 : e);
			b = (b == NONE || n[i].base > n[b].base -> i : b);
			p = (LIVE(i) &&
			    (p == NONE || n[i].base > n[p].base) -> i : p)
		:: else
		fi
	}
	no = e > EMAX || b == NONE || n[b].base == 0
}

#define REMEMBERS(x, view) \
	(KEPT(x) && n[x].since != 0 && n[x].since <= (view))
#define ABLE(view) (s == ALL -> ALL : REMEMBERS(0, view) | \
	REMEMBERS(1, view) << 1 | REMEMBERS(2, view) << 2 | \
	REMEMBERS(3, view) << 3)

/* drop_stale(), and E3. */
inline exclude() {
	for (i : 0 .. 3) {
		no = no || (HAS(s, i) && LIVE(i) && n[i].base != n[b].base &&
		    !HAS(n[b].same, i)) ||
		    (HAS(gone, i) && n[i].base != n[b].base);
		if
		:: KEPT(i) && n[i].attempt > n[b].base ->
			disputed = 1;
			here = ABLE(n[i].attempt);
			contested = contested || WINS(n[i].attempted, ~here)
		:: else
		fi
	}
}

/* The safeguards, by the invariants of member_provider.c. */
#define IN_BASE (p != NONE && n[p].base == n[b].base)
#define SAME_INCARNATIONS (BUG == 1 || WITHIN(here & elect, SAME(b)))
#define IN_EFFECT (BUG == 2 || n[p].synced || \
	WITHIN(n[p].members, LEFT(p) | (s & SAME(p))))
#define UNDISPUTED (BUG == 3 || !disputed)
#define KEEPS_VOTES (BUG == 4 || next == elect)

inline count() {
	elect = n[b].elect;
	here = ABLE(n[b].base);
	next = (next == 0 -> elect : (next == 1 -> s : ALL));
	tie = !WINS(elect, here);
	no = no || (!tie && contested);
	no = no || (tie && !(HALF(elect, here) && IN_BASE &&
	    SAME_INCARNATIONS && IN_EFFECT && UNDISPUTED && KEEPS_VOTES));
	no = no || (tie && elect == ALL && here != 3 && here != 12);
	/* E4; and every node of the file has a vote. */
	no = no || (next != elect && !WINS(next, s)) ||
	    (BUG != 7 && !WITHIN(s, next))
}

inline happen() {
	for (i : 0 .. 3) {
		if
		:: HAS(gone, i) -> leaves++; leave(i)
		:: HAS(back, i) -> restart(i)
		:: else
		fi;
		if
		:: HAS(blank, i) -> losses++; lose(i)
		:: else
		fi
	}
	misses = misses + (late != 0);
	changes = changes + (next != elect)
}

#define LOST(x) (n[x].members & ~n[x].left)

/* list_lost(), take_suspects(); a node that is back has been fenced by that. */
inline inherit() {
	if
	:: p == NONE ->
		p = b;
		suspects = LOST(p) | n[p].uses << holder
	:: else ->
		suspects = (tie && BUG != 5 -> LOST(p) : 0);
		uses = n[p].uses;
		knows = n[p].knows
	fi;
	suspects = (suspects | n[p].suspects) & ~s
}

inline install() {
	printf("view %d: members %d late %d tie %d elect %d suspects %d\n",
	    e, s, late, tie, next, suspects);
	for (i : 0 .. 3) {
		if
		:: HAS(s, i) ->
			n[i].promised = e;
			n[i].since =
			    (n[i].since == 0 -> NAME(e, p) : n[i].since)
		:: else
		fi;
		if
		:: HAS(late, i) && (next != elect || disputed) ->
			n[i].attempt = NAME(e, p);
			n[i].attempted = next
		:: HAS(s & ~late, i) ->
			n[i].base = NAME(e, p);
			n[i].members = s;
			n[i].same = s;
			n[i].left = 0;
			n[i].elect = next;
			n[i].suspects = suspects;
			n[i].attempt = 0;
			n[i].attempted = 0;
			n[i].uses = uses;
			n[i].knows = knows;
			n[i].live = 1;
			n[i].synced = late == 0
		:: else
		fi
	}
}

/* A bound: a node keeps one attempt. */
#define FULL(x) (HAS(late, x) && n[x].attempt != 0)

inline form() {
	survey();
	no = no || FULL(0) || FULL(1) || FULL(2) || FULL(3);
	if
	:: !no -> exclude(); count()
	:: else
	fi;
	if
	:: !no -> happen(); inherit(); install(); check()
	:: else
	fi;
	s = 0; late = 0; next = 0; i = 0; b = 0; p = 0; e = 0; here = 0;
	elect = 0; suspects = 0; no = 0; disputed = 0; tie = 0; uses = 0;
	knows = 0; contested = 0; back = 0; blank = 0; gone = 0
}

/*
 * Node x is absent, or has said goodbye, or is a member.  A member may be back
 * from a restart, perhaps with a blank disk, and may be late: it misses the
 * COMMIT.
 */
#define CHOOSE(x) if \
	:: skip \
	:: leaves + COUNT(gone) < LEAVES && n[x].live && \
	    n[x].promised == EPOCH(n[x].base) -> gone = gone | BIT(x) \
	:: n[x].promised < EMAX -> \
		s = s | BIT(x); \
		if \
		:: skip \
		:: n[x].live -> back = back | BIT(x) \
		:: losses + COUNT(blank) < LOSSES -> \
			back = back | BIT(x); blank = blank | BIT(x) \
		fi; \
		if \
		:: skip \
		:: misses < MISSES -> late = late | BIT(x) \
		fi \
	fi
#define FENCE(x, y) \
	:: d_step { HAS(n[x].suspects, y) && ORDERS(x) -> fence(x, y) }
#define FENCES(x, y, z, w) FENCE(x, y) FENCE(x, z) FENCE(x, w)
#define GRANT(x) \
	:: d_step { (holder == NONE || holder == x) && OPEN(x) && ORDERS(x) -> \
		grant(x) }

active proctype cluster() {
	d_step {
		for (i : 0 .. 3) {
			n[i].since = NAME(0, 0);
			n[i].base = NAME(0, 0);
			n[i].members = ALL;
			n[i].same = ALL;
			n[i].elect = (BUG == 7 -> 3 : ALL);
			n[i].live = 1;
			n[i].synced = 1
		}
		i = 0
	}
end:	do
	:: atomic {
		CHOOSE(0); CHOOSE(1); CHOOSE(2); CHOOSE(3);
		if
		:: skip
		:: changes < CHANGES && s != 0 -> next = 1
		:: changes < CHANGES && s != 0 -> next = 2
		fi;
		if
		:: d_step { s != 0 -> form() }
		:: s == 0 -> gone = 0
		fi
	}
	FENCES(0, 1, 2, 3)
	FENCES(1, 2, 3, 0)
	FENCES(2, 3, 0, 1)
	FENCES(3, 0, 1, 2)
	GRANT(0)
	GRANT(2)
	od
}
