"""Decides whether the history of a register is linearizable, if no value is written twice.

Each read then names its write, so no search is needed. A blind write, the compare-and-sets that build on it and the reads of their values
form a chain. The order within a chain is fixed, and nothing can come between its operations. So the history is linearizable
exactly if each chain agrees with the clock, and no two chains must each come before the other.
"""
import collections
import itertools
import math

INITIAL = "-"
ANY = "*"

# The operation found the value `old` (ANY for a blind write) and left `new`. `returned` is None if the outcome is unknown.
Operation = collections.namedtuple("Operation", "group call returned old new")
Chain = collections.namedtuple("Chain", "value first_return last_call")


class Violation(Exception):
    pass


def follow(write, reads, successors):
    """Returns the chain that begins with `write`, and removes its operations from `reads` and `successors`."""
    value, first_return, last_call = write.new, math.inf, -math.inf
    while write:
        for step in ([write], reads.pop(write.new, [])):
            for each in step:
                if each.returned < last_call:
                    raise Violation(f"{each} returned before an operation was called that must precede it")
            first_return = min([first_return, *(each.returned for each in step)])
            last_call = max([last_call, *(each.call for each in step)])
        write = successors.pop(write.new, None)
    return Chain(value, first_return, last_call)


def check(history):
    """Raises Violation unless the operations of one register are linearizable."""
    seen = {each.old for each in history if each.returned}
    writes, reads, successors = [Operation(None, -math.inf, -math.inf, ANY, INITIAL)], collections.defaultdict(list), {}
    # An unknown write whose value no client saw can always come last.
    for each in (each._replace(returned=each.returned or math.inf) for each in history if each.returned or each.new in seen):
        if each.old == each.new:
            reads[each.old].append(each)
        elif each.old == ANY:
            writes.append(each)
        elif successors.setdefault(each.old, each) is not each:
            raise Violation(f"{each} and {successors[each.old]} both replaced the same value")
    chains = [follow(write, reads, successors) for write in writes]
    if reads or successors:
        raise Violation(f"an operation found the value {next(iter(reads or successors))}, which was never written")
    for one, other in itertools.combinations(chains, 2):
        if one.first_return < other.last_call and other.first_return < one.last_call:
            raise Violation(f"the values that follow {one.value} and those that follow {other.value} overlap in time")


def find_violation(history):
    """Checks each group of the history. Returns a description of the first violation, or None."""
    groups = collections.defaultdict(list)
    for each in history:
        groups[each.group].append(each)
    for group, operations in groups.items():
        try:
            check(operations)
        except Violation as violation:
            return f"group {group} is not linearizable: {violation}"
    return None
