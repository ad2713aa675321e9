using Grpc.Core;
using Pryv.V1;
using Pryvd.Agent.Core;
using Pryvd.Agent.Drivers;
using Pryvd.Agent.Logs;
using Pryvd.Guard;
using Pryvd.Guard.Units;
using Pryvd.Membership;
using Pryvd.Model.Components;
using Pryvd.Rpc;
using Pryvd.Sessions;

namespace Pryvd.Api;

/// <summary>Serves instance output on any node by relaying it from the node that hosts the instance.</summary>
/// <param name="audit">Null on the peer port, whose callers have already recorded the access.</param>
internal sealed class LogService(NodeHost host, Watches watches, AuditLog? audit = null) : Logs.LogsBase
{
    public const int MaxTail = 1_000_000;

    public override Task ReadLogs(
        ReadLogsRequest request,
        IServerStreamWriter<LogLines> responseStream,
        ServerCallContext context
    ) => RunAsync(context, session =>
        {
            var writer = watches.Writer(responseStream, context);
            var instance = Validate(request);
            AuditLog.SetSubject(context, $"instance/{instance}");
            audit?.Record(context, Model.Auditing.AuditKinds.Read, $"instance/{instance}");
            RequirePart(instance);
            return AssignmentOf(instance) is not null || LogRelay.IsWanted(session, instance)
                ? new LogRelay(session, request, writer, context, (next, ct) => OutputOf(instance, next, ct)).RunAsync(instance)
                : ReadLocalAsync(instance, request, writer, context);
        });

    public override Task FindLogs(
        FindLogsRequest request,
        IServerStreamWriter<FoundLogs> responseStream,
        ServerCallContext context
    ) =>
        RunAsync(context, session =>
            new DatacenterLogSearch(session, host.Options.Datacenter).RunAsync(
                Caller.GrantOf(context) is { IsClusterWide: false } ? SincePurge(session.Store.Read().State, request) : request,
                watches.Writer(responseStream, context),
                context.CancellationToken
            )
        );

    /// <summary>Reads only the output stored on this node. Other nodes call this when they relay output.</summary>
    public Task ReadLocal(ReadLogsRequest request, IServerStreamWriter<LogLines> responseStream, ServerCallContext context) =>
        RunAsync(context, _ => ReadLocalAsync(Validate(request), request, watches.Writer(responseStream, context), context));

    /// <summary>Collected lines outlive a purge, and the name may then belong to another team.</summary>
    internal static FindLogsRequest SincePurge(Model.ClusterState state, FindLogsRequest request)
    {
        var component = request.Subject.Split('/')[0];
        if (!Model.Namespaces.NamespaceName.IsQualified(component) || state.Running.EmptyFrom(component) == 0)
        {
            return request;
        }

        var appliedMs = state.Running.Versions.ForComponent(component).FirstOrDefault()?.TimeMs ?? state.TimeMs;
        return new FindLogsRequest(request) { SinceMs = Math.Max(request.SinceMs, appliedMs) };
    }

    private Task RunAsync(ServerCallContext context, Func<ClusterSession, Task> read) =>
        watches.RunAsync(context, async session =>
        {
            try
            {
                await read(session);
            }
            catch (DriverException failure)
            {
                throw new RpcException(new Status(StatusCode.FailedPrecondition, failure.Message));
            }
        });

    private static InstanceId Validate(ReadLogsRequest request)
    {
        if (!InstanceId.TryParseWithPart(request.Instance, out var instance))
        {
            throw Errors.Invalid($"'{request.Instance}' is not a valid instance; write component/number, for example core/0.");
        }

        if (request.Tail is < 0 or > MaxTail)
        {
            throw Errors.Invalid($"The number of lines must be 0 to {MaxTail}; 0 means all stored lines.");
        }

        return instance;
    }

    /// <summary>
    /// Reads the output of an instance or job that is stored on this node, starting after a position. The result is empty if no
    /// output is stored.
    /// </summary>
    public IAsyncEnumerable<LogLines> ReadStored(InstanceId instance, string after, CancellationToken cancel) =>
        FilesOf(instance).ReadAsync(0, follow: false, OutputPosition.TryParse(after, out var position) ? position : null, cancel);

    private static string CursorOf(ReadLogsRequest request) => JournalReader.IsCursor(request.After) ? request.After : "";

    /// <summary>Returns null if the request has no position, or if the position is a journal cursor.</summary>
    private static OutputPosition? AfterOf(ReadLogsRequest request)
    {
        if (OutputPosition.TryParse(request.After, out var position))
        {
            return position;
        }

        if (request.After.Length == 0 || JournalReader.IsCursor(request.After))
        {
            return null;
        }

        throw Errors.Invalid("Invalid output position; pass a position exactly as it was received, or omit it.");
    }

    private async Task ReadLocalAsync(
        InstanceId instance,
        ReadLogsRequest request,
        TimeoutStreamWriter<LogLines> writer,
        ServerCallContext context
    )
    {
        if (!FilesOf(instance).Exists && AssignmentOf(instance) is null)
        {
            throw Errors.NotFound($"There is no instance {instance}; 'pryvd ps' shows the existing ones.");
        }

        // Reject an invalid start position before sending any log lines.
        _ = AfterOf(request);
        await context.WriteResponseHeadersAsync([]);
        await CopyAsync(instance, request, writer, context);
    }

    private LogReader FilesOf(InstanceId instance) =>
        new(new AgentPaths(Path.GetFullPath(host.Folder.Path)).LogsOf(instance), host.Clock);

    private Assignment? AssignmentOf(InstanceId instance) =>
        host.RequireSession().Store.Read().State.Running.Assignments.Find(instance.Parent);

    /// <summary>Checks that the request names one of the instance's programs, because each has its own log.</summary>
    private void RequirePart(InstanceId instance)
    {
        if (instance.Part == HookNames.Release && AssignmentOf(instance)?.Spec.Hooks.ContainsKey(HookNames.Release) == true)
        {
            return;
        }

        // Always accept the name of a temporary process that served requests during an update. Its output must stay readable even
        // after a rollback to a version that uses no such process.
        if (instance.Part.EndsWith(StandIns.Name, StringComparison.Ordinal) || instance.Part == Model.LogNotices.WithheldLog)
        {
            return;
        }

        if (Agent.Exec.LeasedContainer.Is(instance))
        {
            return;
        }

        if (
            AssignmentOf(instance)?.Spec.PartProcesses.Select(part => part.Name).ToList() is { } parts
            && (instance.Part.Length == 0 ? parts.Count > 0 : !parts.Contains(instance.Part))
        )
        {
            throw Errors.Invalid(
                parts.Count == 0
                    ? $"{instance.Parent} has no services; omit '/{instance.Part}'."
                    : $"{instance.Parent} has these services, each with its own output: {string.Join(", ", parts)}. "
                        + $"Specify one, such as {instance.Parent}/{parts[0]}."
            );
        }
    }

    private async Task CopyAsync(
        InstanceId instance,
        ReadLogsRequest request,
        TimeoutStreamWriter<LogLines> writer,
        ServerCallContext context
    )
    {
        await foreach (var lines in OutputOf(instance, request, context.CancellationToken))
        {
            await writer.WriteAsync(lines, "");
        }
    }

    private IAsyncEnumerable<LogLines> OutputOf(InstanceId instance, ReadLogsRequest request, CancellationToken ct)
    {
        var guard = GuardFolder.In(host.Folder.Path);
        var isInJournal = AssignmentOf(instance)?.Spec.Driver == Driver.Systemd && instance.Part != Model.LogNotices.WithheldLog;
        return isInJournal && Directory.Exists(guard.Path)
            ? new JournalReader(UnitNames.For(guard).Unit(instance.Component, instance.Number)).ReadAsync(
                request.Tail,
                request.Follow,
                CursorOf(request),
                ct
            )
            : FilesOf(instance).ReadAsync(request.Tail, request.Follow, AfterOf(request), ct);
    }
}
