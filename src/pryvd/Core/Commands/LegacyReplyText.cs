using Pryv.Internal.V1;

namespace Pryvd.Commands;

/// <summary>
/// Converts reply messages to and from the wording of release 0.4. All nodes must store identical replies, so the old wording is
/// stored until the cluster version reaches 5. Callers always get the current wording.
/// </summary>
public static class LegacyReplyText
{
    /// <summary>
    /// Reply messages in their current wording, each paired with the wording of older versions. If one phrase contains another,
    /// the longer one must come first.
    /// </summary>
    public static readonly IReadOnlyList<(string Current, string Legacy)> Phrases =
    [
        (
            "the token is unknown; create a new one on a member with 'pryvd token create'",
            "the cluster knows no such token; make a new one on a member with pryvd token create"
        ),
        ("; run 'pryvd token create' on a member to get a new one", "; make a new one on a member with pryvd token create"),
        (" supports command set ", " knows command set "),
        (" is revoked; request a new certificate", " is revoked; ask for a new one"),
        ("; member ids cannot be reused", "; a member id is never used twice"),
        (", which is the cluster's limit", ", which is the most it may have"),
        (", which is the limit allowed", ", which is the most that may be"),
        (
            " already exists; a second cluster needs its own nodes and data folders",
            " exists already; a second one needs nodes and data folders of its own"
        ),
        (" and can only increase; ", " and only goes up; "),
        (" and epochs can only increase; ", " and epochs only go up; "),
        (", but the decision was based on ", ", decided was from "),
        ("' is not a valid cluster name; use letters", "' is no name for a cluster; it has letters"),
        ("' is not a valid machine name; use letters", "' is no name for a machine; it has letters"),
        ("' is not a valid node name; use only letters", "' is no node name; it has letters"),
        ("' is not a valid group name; use letters", "' is no group; it has letters"),
        ("' is not a valid key; use only letters", "' is no key; it has letters"),
        ("' is not a valid scope; expected cluster", "' is no scope; it is cluster"),
        ("' is not a valid role; expected auto", "' is no role; it is auto"),
        ("' is not a valid peer address; expected HOST:PORT", "' is no address; it is HOST:PORT"),
        (
            "' is not a valid member id; expected 1 to 16 hexadecimal digits other than 0, or nothing for an observer",
            "' is no member id; it has 1 to 16 hexadecimal digits and is not 0, or is empty for an observer"
        ),
        ("' is not a valid node: its name and id may contain only letters", "' is no node: name and id have letters"),
        ("' is not a valid action; expected place", "' is no action; it is place"),
        ("' is not a valid update step; expected promote", "' is no step of an update; it is promote"),
        ("' is not a valid instance state; expected one of ", "' is no state of an instance; it is "),
        ("' is not a valid node action; expected one of ", "' is nothing that can be done with a node; it is "),
        ("' is not valid as a user name", "' is no name of a user"),
        (" cannot create a cluster as an observer", " cannot begin a cluster as an observer"),
        ("the command does not specify a command set version", "the command says no version of the command set"),
        (
            "there is no cluster yet; create one with 'pryvd init', or join one with 'pryvd join'",
            "there is no cluster yet; make one with pryvd init, or join one with pryvd join"
        ),
        (
            "the command failed with an internal error; nothing was changed. Please report this bug with the daemon's log",
            "a fault in pryvd keeps this from being done; nothing was changed. The log of the daemon has the details: please report them"
        ),
        ("the entry contains no command that this version supports", "the entry holds no command that this version knows"),
        ("a command must contain from 1 to", "a command puts from 1 to"),
        ("a command must hold between 1 and", "a command holds from 1 to"),
        (" is being deleted and can no longer be changed", " is being deleted; nothing of it can be changed any more"),
        (
            "apply it again when 'pryvd component list' no longer shows it",
            "apply it again when pryvd component list no longer shows it"
        ),
        (" would lose access to its data, because ", " has data that it would not find again, because "),
        ("parts store their data in separate folders", "parts keep theirs in folders of their own"),
        ("its parts stored the data in separate folders", "parts kept it in folders of their own"),
        (
            " is not running, so it cannot be restarted; pryvd component show ",
            " does not run, so it cannot be restarted; pryvd component show "
        ),
        (" lists the running instances", " shows those that do"),
        ("; 'pryvd component list' lists the components", "; pryvd component list shows those that exist"),
        ("; 'pryvd node list' lists the nodes", "; pryvd node list shows those that exist"),
        ("; 'pryvd token list' lists the tokens", "; pryvd token list shows those that exist"),
        ("; 'pryvd var list' lists the variables", "; pryvd var list shows those that exist"),
        ("' lists the existing ones", "' shows those that there are"),
        ("Check its current version and try again.", "Look at it again and decide anew."),
        ("Read its current value and try again.", "Read it again and decide anew."),
        ("Check its state and try again", "Look at it and decide anew"),
        ("check the node's state and try again", "look at the state and propose again"),
        ("it is not a follower, or is supposed to be stopped", "it follows nobody, or shall not run"),
        (
            " is not a follower, or its primary has changed in the meantime",
            " follows nobody, or its primary was changed meanwhile"
        ),
        (" must first be rolled back to its data from before the update", " must get its data from before the update first"),
        (" must be copied or rolled back first", " must be copied or brought back first"),
        (" does not accept instances: it is ", " takes no instances: it is "),
        (" ports, but the decision assigns ", " ports, given were "),
        (") is already running for ", ") is under way for "),
        (" jobs are running", " jobs are under way"),
        (" has advanced in the meantime to step ", " has moved on meanwhile, to its step "),
        (
            "the job is invalid: it needs a kind, a step and a state",
            "the command holds no job: it has a kind, a step and a state"
        ),
        ("the state of the job has ", "what a job keeps has "),
        (" discovery sources are recorded", " sources are remembered"),
        (" node names are recorded", " names are remembered"),
        (" receivers are recorded", " receivers are remembered"),
        ("the list contains a machine twice", "a machine is there twice"),
        ("the list contains an alert twice", "a matter is there twice"),
        (" open alerts of at most ", " matters of at most "),
        ("only a join that was never completed can expire", "only a join that never came to an end expires"),
        (" from its own settings; remove it from its configuration", " of itself; remove it from its configuration"),
        (" reports the tag '", " says tag '"),
        (" cannot change from ", " cannot go from "),
        ("the command contains no valid certificate", "the command holds no valid certificate"),
        (
            " is decommissioned; a machine with that name can join again with a new token",
            " is decommissioned and cannot come back; its name may join again with a new token"
        ),
        ("' shows its history", "' says how it came to that"),
        (" is not assigned to that node in generation ", " is not held by that node in generation "),
        (
            " valid tokens, the maximum; revoke some, or wait until they expire",
            " tokens that can still be used; revoke some, or wait until they have expired"
        ),
        ("; to remove that node, decommission it", "; to take that node out, decommission it"),
        (" is waiting for a promotion;", " waits for anything that a person could spare it;"),
        ("' shows its state", "' shows how it is"),
        (" is being tested, or version ", " is tried out, or version "),
        (
            " accepts new users now: no healthy instance is on a node that is in service.",
            " takes new users now: none is healthy on a node that takes something new."
        ),
        ("--to selects one anyway", "--to names one all the same"),
        (" users, which is the limit for one instance", " users, the most that one instance may have"),
        ("the user is not stored in ", "the user does not live in "),
        (" has been stopped or moved since the job began", " was stopped or moved meanwhile"),
        (" has been assigned to ", " got a home in "),
        (" has no read-only copy of that user", " keeps no copy of that user"),
        (" variables in one command exceed the limit of ", " variables in one command are more than "),
        (
            "store large content in a file and put the file's path in the variable",
            "keep large content in a file and its place in the variable"
        ),
        (" has both an encrypted and a plain value; give only one", " has a sealed and a plain value; give one of them"),
        ("; a string needs quotes", "; a text needs quotes"),
        (" must be a string with at most ", " must be a text of at most "),
        (" must be a string without control characters", " must be a text without control characters"),
        (" must be a cron expression with five fields, in UTC", " must be five fields of cron, in UTC"),
        (" for 3:00 every night", " for three at night"),
        (" must specify how many backups are kept", " says how many backups are kept"),
        (" must be a limit in bytes per second", " must be the most bytes a second"),
        (" must be a duration with a unit", " must be a time with its unit"),
        (" discovery sources exceed the limit of ", " sources of machines are more than "),
        (" notification receivers exceed the limit of ", " receivers of messages are more than "),
        ("; use one receiver that forwards to several people", "; let one pass them on to several people"),
        (" tags exceed the ", " tags are more than the "),
        ("contains a string that is not valid Unicode", "has a text that is not valid Unicode"),
        (", which is not one of ", ", which is none of "),
        ("; issue a certificate for the known id and try again", "; sign one for the known id and propose again"),
        ("; the time can only be set back, and only from version", "; it is set back to an earlier time only, from version"),
        (
            "the CA certificate, the encrypted keys and the recovery key may have at most",
            "the authority's certificate, the wrapped keys and the recovery key have at most"
        ),
        (
            ". Apply it under another name, stop both components, and copy the data into the new component's folders;",
            ". Apply it under another name, stop both, and copy the data to where the new one has it;"
        ),
        ("' belongs to component '", "' is that of '"),
        (
            "cannot be verified: it has no verify check, runs another version, or is already being verified",
            "has nothing to verify, another version, or is being verified already"
        ),
        ("is already set to run", "is wanted already"),
        (", another replica of the same instance, is on that node", ", another copy of it, is on that node"),
        (", or assigns the same port twice", ", or one number twice"),
        ("was not assigned its configured number", "was not given its number"),
        ("a discovery source must have a name, an error text of at most", "a source has a name, a problem of at most"),
        ("a receiver must have a name, an error text of at most", "a receiver has a name, a problem of at most"),
        (
            "the reason for removing a node must be decommissioned, left or expired, not",
            "a node is dismissed as decommissioned, left or expired, not as"
        ),
        (
            "both must be valid states, and only removing a node makes it decommissioned",
            "both must be states, and decommissioned is reached by dismissing the node"
        ),
        ("; from its current state it can become", "; from there it can become"),
        ("bytes of DER and an expiry time are needed", "bytes of DER and an end of validity are needed"),
        ("a command must record from 1 to", "a command records from 1 to"),
        ("ms is invalid; expected 0 to", "ms is not possible; it is from 0 to"),
        ("already; create the token with another id", "already; make one with another id"),
        ("a command must remove from 1 to", "a command removes from 1 to"),
        ("a command must add from 1 to", "a command adds from 1 to"),
        ("a command must delete from 1 to", "a command deletes from 1 to"),
        ("a part name may contain only letters, digits", "a part has letters, digits"),
        ("are allowed, and its keys may contain only letters, digits", "are possible, under names of letters, digits"),
        ("is not a host name or an IP address", "is no address"),
        ("may have 'server' only with 'dns', and it must be the IP", "has 'server' for dns only: the IP"),
        ("needs a duration from 1s to 7d for 'every'", "needs a time from 1s to 7d as 'every'"),
        ("needs a string as", "needs a text as"),
        ("needs strings as 'tags'", "needs texts as 'tags'"),
        ("needs strings as 'headers'", "needs texts as 'headers'"),
        (
            "for 'alive', which only sends heartbeats and cannot be filtered",
            "for 'alive', which tells nothing but that all is well"
        ),
        ("', or is not in canonical form", "', or not in canonical form"),
    ];

    public static CommandReply ToLegacy(CommandReply reply) =>
        Replace(reply, Phrases.Reverse().Select(phrase => (phrase.Current, phrase.Legacy)));

    public static CommandReply ToCurrent(CommandReply reply) =>
        Replace(reply, Phrases.Select(phrase => (phrase.Legacy, phrase.Current)));

    private static CommandReply Replace(CommandReply reply, IEnumerable<(string From, string To)> replacements)
    {
        var converted = reply.Clone();
        foreach (var (from, to) in replacements)
        {
            converted.Message = converted.Message.Replace(from, to, StringComparison.Ordinal);
        }

        return converted;
    }
}
