using System.Collections.Concurrent;
using System.Diagnostics;
using System.Globalization;
using Google.Protobuf;
using Grpc.Core;
using Pryvd.Hosting;
using Pryvd.Membership;
using Pryvd.Model;
using Pryvd.Rpc;
using Serilog.Events;
using Serilog.Formatting.Json;

namespace Pryvd.Api;

/// <summary>
/// Logs the caller, the action and the outcome of API calls over the local socket or HTTP. Covers every write (including rejected
/// ones), every revealed secret, and every read of instance logs. Variable values and tokens are never logged.
/// </summary>
internal sealed class AuditLog(NodeHost host, Serilog.ILogger log) : CallInterceptor
{
    private const string PublicApi = "/pryv.v1.";
    private const string LogsService = PublicApi + "Logs/";
    private const int MaxText = 512;
    private static readonly object SubjectKey = new();

    // Caches whether each method is audited. The cache cannot grow without limit, because only the server's own methods reach
    // this interceptor.
    private static readonly ConcurrentDictionary<string, bool> Audited = new(StringComparer.Ordinal);

    /// <summary>Records the target of a call for the audit log.</summary>
    public static void SetSubject(ServerCallContext context, string subject) => context.UserState[SubjectKey] = subject;

    protected override Task<T> RunAsync<T>(ServerCallContext context, object? request, Func<Task<T>> next)
    {
        // Refuse to reveal secrets on a read-only node, even if the node can decrypt secrets for its own instances.
        if (
            request is IMessage message
            && MethodAccess.RevealsSecrets(message)
            && host.Session is { } session
            && session.Store.Read().State.Nodes.Find(new NodeId(session.NodeId)) is { } own
            && !own.MayOperate()
        )
        {
            log.Security(
                "{Method:l} was refused to uid {Uid} on {Node:l}: this node does not reveal secrets",
                context.Method,
                Caller.Identify(context, own.Name).Uid,
                own.Name
            );
            throw new RpcException(new Status(StatusCode.PermissionDenied, own.ReadOnlyMessage()));
        }

        return IsAudited(context.Method) ? AuditAsync(context, next) : next();
    }

    private async Task<T> AuditAsync<T>(ServerCallContext context, Func<Task<T>> next)
    {
        var actor = Caller.Identify(context, host.Session?.NodeName ?? host.Options.Name);
        var start = Stopwatch.GetTimestamp();
        try
        {
            var reply = await next();
            Write(context, actor, start, context.Status);
            return reply;
        }
        catch (RpcException failure)
        {
            Write(context, actor, start, failure.Status);
            throw;
        }
    }

    /// <summary>Logs that a secret was revealed to a caller.</summary>
    public void Revealed(Actor actor, VarName name) =>
        log.Security(
            "Secret {Key:l} in scope {Scope:l} was revealed to uid {Uid}, pid {Pid} on {Node:l}",
            name.Key,
            name.Scope.ToString(),
            actor.Uid,
            actor.Pid,
            actor.Node
        );

    /// <summary>
    /// Logs that an operator started a program in an instance. The outcome is logged separately, as for any API call. The
    /// program's input is never logged.
    /// </summary>
    public void ExecStarted(Actor actor, string instance, string node, string command) =>
        log.ForContext(LogCategory.Property, LogCategory.Audit)
            .Information(
                "{Command:l} is started in {Instance:l} on {Place:l} for uid {Uid}, pid {Pid} on {Node:l}",
                Clip.To(command, MaxText),
                instance,
                node,
                actor.Uid,
                actor.Pid,
                actor.Node
            );

    /// <summary>
    /// Logs that an operator started a program in an instance on this node, through a connection to another node.
    /// </summary>
    /// <param name="caller">The caller, as formatted by <see cref="NameOf"/> on the authorizing node.</param>
    public static void RemoteExecStarted(Serilog.ILogger log, string caller, string instance, string command) =>
        log.ForContext(LogCategory.Property, LogCategory.Audit)
            .Information(
                "{Command:l} is started in {Instance:l} for {Caller:l}",
                Clip.To(command, MaxText),
                instance,
                Clip.To(caller, MaxText)
            );

    /// <summary>Formats a caller for the audit log of another node.</summary>
    public static string NameOf(Actor actor) =>
        string.Create(
            CultureInfo.InvariantCulture,
            $"{(actor.Remote.Length > 0 ? actor.Remote : $"uid {actor.Uid}, pid {actor.Pid}")} on {actor.Node}"
        );

    /// <summary>Logs that all data of a user was exported to a caller.</summary>
    public void UserDataExported(Actor actor, string user) =>
        log.Security(
            "All data of user {User:l} is exported to uid {Uid}, pid {Pid} on {Node:l}",
            Clip.To(user, MaxText),
            actor.Uid,
            actor.Pid,
            actor.Node
        );

    /// <summary>Logs a write over HTTP that the caller was not permitted to make.</summary>
    public void Refused(string method, RemoteCaller? caller) =>
        log.Security("{Method:l} was refused to {Caller:l} over HTTP", method, caller?.ToString() ?? "a caller without a token");

    /// <summary>
    /// Whether calls to a method are written to the audit log. Reads are not audited, because they are too frequent. Reads of
    /// instance logs are the exception, because logs may contain personal data.
    /// </summary>
    private static bool IsAudited(string method) =>
        Audited.GetOrAdd(method, static name =>
            name.StartsWith(PublicApi, StringComparison.Ordinal)
            && (MethodAccess.IsWrite(name) || name.StartsWith(LogsService, StringComparison.Ordinal))
        );

    private void Write(ServerCallContext context, Actor actor, long start, Status status)
    {
        var isRefused = status.StatusCode is StatusCode.PermissionDenied or StatusCode.Unauthenticated;
        var level = isRefused ? LogEventLevel.Warning : LogEventLevel.Information;
        if (!log.IsEnabled(level))
        {
            return;
        }

        var subject = context.UserState.TryGetValue(SubjectKey, out var value) ? (string)value : "";
        var entry = new CallEntry(
            context.Method,
            Clip.To(subject, MaxText),
            actor,
            status.StatusCode,
            (long)Stopwatch.GetElapsedTime(start).TotalMilliseconds,
            Clip.To(status.Detail ?? "", MaxText)
        );
        log.Write(
            entry.ToLogEvent(DateTimeOffset.Now, level, isRefused ? LogCategory.SecurityProperty : LogCategory.AuditProperty)
        );
    }

    private sealed class CallEntry(string method, string subject, Actor actor, StatusCode outcome, long elapsedMs, string detail)
        : CompactLogEntry
    {
        public override string Message =>
            string.Create(
                CultureInfo.InvariantCulture,
                $"{method} {subject} by {Who} on {actor.Node}: {outcome} in {elapsedMs} ms {detail}"
            );

        private string Who =>
            actor.Remote.Length > 0
                ? actor.Remote
                : string.Create(CultureInfo.InvariantCulture, $"uid {actor.Uid}, pid {actor.Pid}");

        public override void WriteProperties(TextWriter json)
        {
            json.Write("\"Method\":");
            JsonValueFormatter.WriteQuotedJsonString(method, json);
            json.Write(",\"Subject\":");
            JsonValueFormatter.WriteQuotedJsonString(subject, json);
            json.Write(string.Create(CultureInfo.InvariantCulture, $",\"Uid\":{actor.Uid},\"Pid\":{actor.Pid},\"Node\":"));
            JsonValueFormatter.WriteQuotedJsonString(actor.Node, json);
            if (actor.Remote.Length > 0)
            {
                json.Write(",\"Remote\":");
                JsonValueFormatter.WriteQuotedJsonString(actor.Remote, json);
            }

            json.Write(
                string.Create(CultureInfo.InvariantCulture, $",\"Outcome\":\"{outcome}\",\"ElapsedMs\":{elapsedMs},\"Detail\":")
            );
            JsonValueFormatter.WriteQuotedJsonString(detail, json);
        }
    }
}
