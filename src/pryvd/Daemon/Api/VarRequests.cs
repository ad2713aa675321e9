using Google.Protobuf;
using Pryv.Internal.V1;
using Pryv.V1;
using Pryvd.Commands;
using Pryvd.Identity;
using Pryvd.Model;
using Pryvd.Model.Components;
using Pryvd.Rpc;

namespace Pryvd.Api;

/// <summary>
/// Validates the variables in a request with the same rules as the replicated commands, before the request goes to the leader.
/// </summary>
internal static class VarRequests
{
    /// <summary>Maximum size of a secret. Lower than the limit for plain values, because encryption adds bytes.</summary>
    public const int MaxSecretBytes = Limits.ValueBytes - ClusterSealer.OverheadBytes;

    private const string DefaultScope = "cluster";

    private static readonly char[] JsonWhiteSpace = [' ', '\t', '\r', '\n'];

    public static VarName Name(string scope, string key) =>
        VarWrites.CheckName(ScopeOr(scope, DefaultScope), key, out var name) is { } rejection
            ? throw Errors.Invalid(rejection.Message)
            : name;

    public static VarScope Scope(string scope) =>
        VarScope.TryParse(scope, out var parsed)
            ? parsed
            : throw Errors.Invalid(
                $"'{Clip.To(scope, Names.MaxName)}' is not a valid scope; use cluster, group/G, node/N or component/C."
            );

    /// <summary>Converts the request to variable writes, in the same order. Secrets are not encrypted yet.</summary>
    public static List<VarWrite> Writes(SetVarsRequest request)
    {
        if (request.Vars.Count is 0 or > Limits.WritesInCommand)
        {
            throw Errors.Invalid($"A request must set from 1 to {Limits.WritesInCommand} variables, not {request.Vars.Count}.");
        }

        if (request.Vars.Count == 1)
        {
            return [Write(request, request.Vars[0])];
        }

        var writes = request.Vars.Select(item => Write(request, item)).ToList();
        return writes.GroupBy(write => (write.Scope, write.Key)).FirstOrDefault(same => same.Skip(1).Any()) is { } duplicate
            ? throw Errors.Invalid(
                $"{duplicate.Key.Key} in scope {duplicate.Key.Scope} is set twice in one request; specify only one value."
            )
            : writes;
    }

    /// <summary>Returns writes for variables in a node's scope.</summary>
    public static List<VarWrite> Writes(string node, IEnumerable<KeyValuePair<string, string>> vars) =>
        [.. vars.Select(item => CreateValidated(Name(VarScope.ForNode(node).ToString(), item.Key), item.Value))];

    private static VarWrite Write(SetVarsRequest request, VarAssignment item)
    {
        var write = CreateValidated(Name(ScopeOr(item.Scope, request.Scope), item.Key), item.Json);
        if (item.Secret && write.Json.Length > MaxSecretBytes)
        {
            throw Errors.Invalid(
                $"the value of {item.Key} has {write.Json.Length} bytes, but a secret may have at most "
                    + $"{MaxSecretBytes}; keep large content in a file, and store the file's path in the variable"
            );
        }

        if (item.HasIfVersion)
        {
            write.IfVersion =
                item.IfVersion >= 0
                    ? item.IfVersion
                    : throw Errors.Invalid(
                        $"{item.Key} cannot have version {item.IfVersion}; versions start at 1, and 0 means that the variable must not exist."
                    );
        }

        return write;
    }

    private static VarWrite CreateValidated(VarName name, string json)
    {
        var write = new VarWrite
        {
            Scope = name.Scope.ToString(),
            Key = name.Key,
            Json = ByteString.CopyFromUtf8(json.Trim(JsonWhiteSpace)),
        };
        if (VarWrites.CheckValue(name, write, CommandVersions.Known) is { } rejection)
        {
            throw Errors.Invalid(rejection.Message);
        }

        if (FrontDoorVars.Validate(name, json) is { } proxyError)
        {
            throw Errors.Invalid(proxyError);
        }

        // Fully validate the backup schedule here, before the request goes to the leader. The Raft command checks only the
        // syntax, because full validation depends on an external library.
        return
            name == new VarName(VarScope.Cluster, BackupSettings.ScheduleKey)
            && CronSchedule.Validate(new ScheduleSpec(ExtraVar.Unquote(json), ScheduleSpec.Utc)) is { } error
            ? throw Errors.Invalid($"{name.Key}: {error}")
            : write;
    }

    private static string ScopeOr(string scope, string otherwise) => scope.Length > 0 ? scope : otherwise;
}
