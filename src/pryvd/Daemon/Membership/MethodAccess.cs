using Google.Protobuf;
using Google.Protobuf.Reflection;

namespace Pryvd.Membership;

/// <summary>
/// Classifies API methods as reads or writes for access control; see the table in access.md. The verb at the start of a
/// method's name determines the classification. A new method that starts with a known verb therefore needs no change here.
/// </summary>
internal static class MethodAccess
{
    /// <summary>A request with a field of this name is automatically treated as revealing secrets.</summary>
    private const string RevealField = "reveal";

    /// <summary>Verbs of read-only methods.</summary>
    private static readonly string[] ReadVerbs =
    [
        "Explain",
        "Find",
        "Get",
        "List",
        "NewRequestId",
        "Plan",
        "Read",
        "Render",
        "Resolve",
        "Watch",
    ];

    /// <summary>Read-only methods that start a process on each node and therefore require write access.</summary>
    private static readonly string[] ProcessStartingMethods = ["FindPlace"];

    private static readonly string[] WriteVerbs =
    [
        "Acknowledge",
        "Add",
        "Apply",
        "Approve",
        "Cancel",
        "Change",
        "Commission",
        // Comparing secrets changes nothing, but would let a reader guess their values.
        "Compare",
        "Create",
        "Decide",
        "Decommission",
        "Delete",
        "Erase",
        "Finish",
        "Forward",
        "Init",
        "Join",
        "Leave",
        "Move",
        "Operate",
        "Put",
        "Recover",
        "Remove",
        "Replicate",
        "Restart",
        "Restore",
        "Revoke",
        "Roll",
        "Rollback",
        "Rotate",
        "Run",
        "Save",
        "Scale",
        // Audit records contain the command lines of exec, which a reader must not see.
        "Search",
        "Set",
        "Start",
        "Switch",
        "Tag",
        "Take",
        "Test",
        "Transfer",
    ];

    /// <summary>Whether a method may change or start something. A method with an unknown verb counts as a write.</summary>
    public static bool IsWrite(string method) =>
        !StartsWithAny(ReadVerbs, method) || StartsWithAny(ProcessStartingMethods, method);

    /// <summary>Whether a method is a write that operators and programs call, as opposed to a call between nodes.</summary>
    public static bool IsPublicWrite(string method) =>
        method.StartsWith("/pryv.v1.", StringComparison.Ordinal) && IsWrite(method);

    /// <summary>Whether the method name starts with a known read or write verb.</summary>
    public static bool IsKnown(string method) => StartsWithAny(ReadVerbs, method) || StartsWithAny(WriteVerbs, method);

    /// <summary>Whether the request asks for secrets in plain text.</summary>
    public static bool RevealsSecrets(IMessage request) =>
        request.Descriptor.FindFieldByName(RevealField) is { FieldType: FieldType.Bool, IsRepeated: false } field
        && (bool)field.Accessor.GetValue(request);

    private static bool StartsWithAny(string[] verbs, string method)
    {
        var name = method.AsSpan(method.LastIndexOf('/') + 1);
        foreach (var verb in verbs)
        {
            if (
                name.StartsWith(verb, StringComparison.Ordinal) && (name.Length == verb.Length || char.IsUpper(name[verb.Length]))
            )
            {
                return true;
            }
        }

        return false;
    }
}
