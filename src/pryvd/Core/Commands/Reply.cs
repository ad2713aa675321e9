using Pryv.Internal.V1;

namespace Pryvd.Commands;

/// <summary>Creates replies. The index is filled in by <see cref="CommandApplier"/>.</summary>
internal static class Reply
{
    public static CommandReply Ok() => new() { Code = ReplyCodes.Ok };

    public static CommandReply Ok(IEnumerable<long> versions) => new() { Code = ReplyCodes.Ok, Versions = { versions } };

    public static CommandReply Ok(Model.Node node) => new() { Code = ReplyCodes.Ok, Node = NodeRecords.ToProto(node) };

    /// <summary>The state does not match what the command expects.</summary>
    public static CommandReply Conflict(string message) => new() { Code = ReplyCodes.Conflict, Message = message };

    public static CommandReply NotFound(string message) => new() { Code = ReplyCodes.NotFound, Message = message };

    /// <summary>The command is invalid regardless of the state.</summary>
    public static CommandReply Invalid(string message) => new() { Code = ReplyCodes.Invalid, Message = message };

    public static CommandReply OutcomeUnknown(string message) => new() { Code = ReplyCodes.OutcomeUnknown, Message = message };
}

/// <summary>The result codes of a command reply. Any code other than <see cref="Ok"/> means that nothing was changed.</summary>
public static class ReplyCodes
{
    public const string Ok = "ok";
    public const string Conflict = "conflict";
    public const string NotFound = "not_found";
    public const string Invalid = "invalid";
    public const string OutcomeUnknown = "outcome_unknown";
}
