using Grpc.Core;
using Pryv.V1;
using Pryvd.Hosting;
using Pryvd.LogCollection;
using Pryvd.Model.Components;
using Pryvd.Model.Projects;
using Pryvd.Rpc;
using Pryvd.Sessions;
using Node = Pryvd.Model.Node;

namespace Pryvd.Api;

/// <summary>
/// Searches all log collectors of a datacenter, because a node may have sent its logs to different collectors over time.
/// </summary>
internal sealed class DatacenterLogSearch(ClusterSession session, string datacenter)
{
    private const int LinesPerMessage = 100;
    private static readonly TimeSpan QueryTimeout = TimeSpan.FromSeconds(30);
    private static readonly string[] Categories =
    [
        LogCategory.Debug,
        LogCategory.Operation,
        LogCategory.Audit,
        LogCategory.Security,
    ];

    public async Task RunAsync(FindLogsRequest request, TimeoutStreamWriter<FoundLogs> writer, CancellationToken cancel)
    {
        var query = Validate(request);
        var collectors = Collectors.WithLines(session.Store.Read().State, datacenter);
        if (collectors.Count == 0)
        {
            throw new RpcException(
                new Status(
                    StatusCode.FailedPrecondition,
                    $"No node of datacenter {datacenter} collects logs, so there is nothing to search. 'pryvd node tag "
                        + $"{session.NodeName} duty.logs=yes' makes this node collect logs from now on; 'pryvd logs INSTANCE' "
                        + "shows the output of an instance."
                )
            );
        }

        var (component, instance, service) = Target.Parse(query.Subject);
        query.Service = service.Length > 0 ? service : query.Service;
        var queries = SubjectsOf(component, instance, query.Service)
            .Select(subject => new FindLogsRequest(query) { Subject = subject });
        var replies = await Task.WhenAll(
            queries.SelectMany(one => collectors.Select(collector => QueryAsync(collector, one, cancel)))
        );
        var newest = new NewestLines(query.Most);

        // A collector of an earlier release ignores the service.
        foreach (var line in replies.SelectMany(reply => reply.Lines).Where(line => LineMatcher.IsOf(line, query.Service)))
        {
            newest.Add(line);
        }

        foreach (var lines in newest.InOrder().Chunk(LinesPerMessage))
        {
            await writer.WriteAsync(new FoundLogs { Lines = { lines } }, "");
        }

        await writer.WriteAsync(
            new FoundLogs
            {
                IsCut = newest.IsTruncated || replies.Any(reply => reply.IsCut),
                Notices = { replies.SelectMany(reply => reply.Notices).Distinct() },
            },
            ""
        );
    }

    /// <summary>A search for a component also covers the copies of its services on other nodes, including removed ones.</summary>
    private IEnumerable<string> SubjectsOf(string component, InstanceId? instance, string service)
    {
        var members = session
            .Store.Read()
            .State.Running.Versions.ForComponent(component)
            .SelectMany(version => Project.MemberSpecsOf(version.Spec));
        if (instance is null)
        {
            return members.Select(spec => spec.Name).Prepend(component).Distinct();
        }

        // A replicated database runs in instances of its own.
        return members
            .Where(spec => spec.Kind == MemberKind.Database && spec.Parts[0].Name == service)
            .Select(spec => spec.Name)
            .Prepend($"{instance}")
            .Distinct();
    }

    private FindLogsRequest Validate(FindLogsRequest request)
    {
        if (request.Category.Length > 0 && !Categories.Contains(request.Category))
        {
            throw Errors.Invalid($"'{request.Category}' is not a valid category; use one of {string.Join(", ", Categories)}.");
        }

        var now = session.Clock.GetUtcNow().AddHours(1).ToUnixTimeMilliseconds();
        return request.Most is < 0 or > LogSearch.MaxLines || request.SinceMs < 0 || request.UntilMs < 0
            ? throw Errors.Invalid(
                $"Invalid search: the limit must be at most {LogSearch.MaxLines} lines, and the times must be after 1970."
            )
            : new FindLogsRequest(request)
            {
                Most = request.Most == 0 ? LogSearch.MaxLines : request.Most,
                SinceMs = Math.Min(request.SinceMs, now),
                UntilMs = request.UntilMs == 0 ? now : Math.Min(request.UntilMs, now),
            };
    }

    private async Task<FoundLogs> QueryAsync(Node collector, FindLogsRequest request, CancellationToken cancel)
    {
        var found = new FoundLogs();
        try
        {
            using var call = session
                .Channels.Client(collector.Id.Value, collector.Address)
                .FindLogs(request, deadline: DateTime.UtcNow + QueryTimeout, cancellationToken: cancel);
            while (await call.ResponseStream.MoveNext(cancel))
            {
                found.MergeFrom(call.ResponseStream.Current);
            }
        }
        catch (RpcException failure) when (!cancel.IsCancellationRequested)
        {
            found.Notices.Add(
                $"Lines may be missing: log collector {collector.Name} did not respond ({ConnectionFailure.Reason(failure)})."
            );
        }

        return found;
    }
}
