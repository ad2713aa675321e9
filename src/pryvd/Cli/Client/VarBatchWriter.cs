using System.Text;
using Pryv.V1;
using Pryvd.Cli.Parsing;
using Pryvd.Cli.VarFiles;
using Pryvd.Cli.Verbs;

namespace Pryvd.Cli.Client;

/// <summary>Sets many variables in as few requests as the limits allow. Each request is atomic.</summary>
internal sealed class VarBatchWriter(Call call)
{
    /// <summary>Maximum request size, chosen so that a request and its overhead fit into one replicated command.</summary>
    private const int MaxRequestBytes = 3 << 20;

    /// <summary>Upper bound for the bytes that a variable needs in addition to its key, scope and value.</summary>
    private const int VarOverheadBytes = 200;

    /// <returns>The reply to the last request, and the number of requests.</returns>
    public async Task<(WriteReply Reply, int Requests)> RunAsync(IReadOnlyList<VarAssignment> assignments)
    {
        var requests = Requests(assignments).ToList();
        var (reply, set, sent) = (new WriteReply(), 0, 0);
        try
        {
            foreach (var request in requests)
            {
                reply = await VarSet.Send(call, request);
                (set, sent) = (set + request.Vars.Count, sent + 1);
                VarSet.PrintNotes(call, reply.Notes);
            }
        }
        finally
        {
            if (sent > 0 && sent < requests.Count)
            {
                Report.Note(
                    call.Terminal,
                    $"only the first {set} of {assignments.Count} variables are known to be set; run the command again to set all."
                );
            }
        }

        return (reply, sent);
    }

    private static IEnumerable<SetVarsRequest> Requests(IReadOnlyList<VarAssignment> assignments)
    {
        var (next, bytes) = (new SetVarsRequest { Scope = ScopeText.Default }, 0);
        foreach (var assignment in assignments)
        {
            var size =
                Encoding.UTF8.GetByteCount(assignment.Json) + assignment.Key.Length + assignment.Scope.Length + VarOverheadBytes;
            if (next.Vars.Count == VarFile.MaxVarsInRequest || (next.Vars.Count > 0 && bytes + size > MaxRequestBytes))
            {
                yield return next;
                (next, bytes) = (new SetVarsRequest { Scope = ScopeText.Default }, 0);
            }

            next.Vars.Add(assignment);
            bytes += size;
        }

        if (next.Vars.Count > 0)
        {
            yield return next;
        }
    }
}
