using System.Globalization;
using Grpc.Core;
using Pryv.Internal.V1;
using Pryv.V1;
using Pryvd.Membership;
using Pryvd.Model;
using Pryvd.Model.Auditing;
using Pryvd.Model.Namespaces;
using Pryvd.Rpc;
using Pryvd.Store;

namespace Pryvd.Api;

/// <summary>Searches the audit records in the state and in this node's queue.</summary>
internal sealed class AuditService(NodeHost host, Reads reads) : Audit.AuditBase
{
    private const int DefaultLimit = 100;

    public override async Task<SearchAuditReply> SearchAudit(SearchAuditRequest request, ServerCallContext context)
    {
        var session = host.RequireSession();
        InstanceNode.RequireOperator(session);
        var limit = ReplySize.Limit(request.Limit, DefaultLimit, ReadView.MaxPage, "limit");
        var before = ParseToken(request.PageToken);
        if (request.Kind.Length > 0 && !AuditKinds.All.Contains(request.Kind))
        {
            throw Errors.Invalid($"The kind must be one of {string.Join(", ", AuditKinds.All)}.");
        }

        // The queue is read first, so that a record which moves to the state in the meantime is not missed.
        var pending = host.Audit.Pending();
        var (view, info) = await reads.GetViewAsync(request.Mode, context);
        request.SinceMs = Math.Max(request.SinceMs, AuditRetention.HorizonMs(view.State, session.Time.NowMs));
        var seen = new HashSet<long>();
        var newest = new PriorityQueue<AuditEntry, (long, long)>();
        await Task.Run(() =>
        {
            foreach (var ring in view.State.AuditRings.Values)
            {
                StoredAudit.Scan(session.Store, ring, Collect);
            }
        });
        pending.ForEach(entry => Collect(entry));

        var found = newest.UnorderedItems.Select(item => item.Element).OrderByDescending(PositionOf);
        var page = ReplySize.TakeFitting(found.Take(limit), entry => entry.CalculateSize());
        return new SearchAuditReply
        {
            Records = { page.Select(ToProto) },
            NextPageToken = page.Count < newest.Count ? TokenOf(page[^1]) : "",
            Info = info,
            Notes = { NotesOf(view.State) },
        };

        bool Collect(AuditEntry entry)
        {
            if (seen.Add(entry.Id) && PositionOf(entry).CompareTo(before) < 0 && Matches(request, entry))
            {
                newest.Enqueue(entry, PositionOf(entry));
            }

            if (newest.Count > limit + 1)
            {
                newest.Dequeue();
            }

            return !context.CancellationToken.IsCancellationRequested;
        }
    }

    private static bool Matches(SearchAuditRequest request, AuditEntry entry) =>
        entry.TimeMs >= request.SinceMs
        && (request.UntilMs == 0 || entry.TimeMs <= request.UntilMs)
        && (request.Who.Length == 0 || entry.Who == request.Who)
        && (request.Kind.Length == 0 || entry.Kind == request.Kind)
        && entry.Subject.Contains(request.Subject, StringComparison.Ordinal)
        && (request.Namespace.Length == 0 || Concerns(entry, request.Namespace));

    /// <summary>A subject is free text that may name several objects.</summary>
    private static bool Concerns(AuditEntry entry, string space) =>
        entry.Subject.Split(' ', ',').Any(word => NamespaceName.OfSubject(word) == space)
        || entry.Subject.Split(' ', '/').Any(word => NamespaceName.IsQualified(word) && NamespaceName.OfComponent(word) == space);

    private static IEnumerable<string> NotesOf(ClusterState state) =>
        state
            .AuditRings.Values.Where(ring => ring.IsFull)
            .Select(ring => $"only the newest {ring.Capacity} '{ring.Name}' records are kept.");

    private static (long TimeMs, long Id) PositionOf(AuditEntry entry) => (entry.TimeMs, entry.Id);

    private static string TokenOf(AuditEntry entry) => string.Create(CultureInfo.InvariantCulture, $"{entry.TimeMs}:{entry.Id}");

    private static (long TimeMs, long Id) ParseToken(string token) =>
        token.Split(':') switch
        {
            [""] => (long.MaxValue, 0),
            [var first, var second]
                when long.TryParse(first, CultureInfo.InvariantCulture, out var timeMs)
                    && long.TryParse(second, CultureInfo.InvariantCulture, out var id) => (timeMs, id),
            _ => throw Errors.Invalid("The page token is not valid; use the next_page_token of the previous reply."),
        };

    private static AuditRecord ToProto(AuditEntry entry) =>
        new()
        {
            TimeMs = entry.TimeMs,
            Who = entry.Who,
            Origin = entry.Origin,
            Node = entry.Node,
            Kind = entry.Kind,
            Action = entry.Action,
            Subject = entry.Subject,
            Outcome = entry.Outcome,
            Detail = entry.Detail,
            Count = entry.Count,
        };
}
