using Grpc.Core;
using Pryv.V1;
using Pryvd.Cli.Formatting;

namespace Pryvd.Cli.Client;

/// <summary>
/// Tells the user why instances are still waiting, as reported by the leader's planner. Each reason is printed once, and again
/// only when it changes.
/// </summary>
internal sealed class WaitExplainer(Call call)
{
    private const int MaxInstances = 3;

    private readonly Dictionary<string, string> _lastPrinted = new(StringComparer.Ordinal);

    /// <param name="ids">The instance ids. Only the first few are explained.</param>
    /// <param name="status">The state of the instances as text, such as "has no node yet".</param>
    /// <param name="beforePrint">Called before anything is printed.</param>
    public async Task Print(IEnumerable<string> ids, string status, Action? beforePrint = null)
    {
        foreach (var id in ids.Take(MaxInstances).ToList())
        {
            var (why, _) = await Why(id);
            Print(id, $"{status}{(why.Length > 0 ? $": {why}" : "")}", beforePrint);
        }
    }

    public void Print(string id, string text, Action? beforePrint = null)
    {
        if (_lastPrinted.GetValueOrDefault(id) != text)
        {
            _lastPrinted[id] = text;
            beforePrint?.Invoke();
            Report.Note(call.Terminal, Visible.Sanitize($"{call.NameOf(id)} {text}"));
        }
    }

    /// <summary>Returns what the instance is waiting for, and whether an operator must intervene.</summary>
    public async Task<(string Text, bool NeedsPerson)> Why(string id)
    {
        try
        {
            var reply = await call.Once(options =>
                call.Daemon.Components.ExplainInstanceAsync(new ExplainInstanceRequest { Instance = id }, options)
            );
            return (string.Join("; ", reply.Next), reply.NeedsPerson);
        }
        catch (RpcException e) when (!call.Stop.IsCancellationRequested)
        {
            return ($"the reason is not available: {e.Status.Detail}", false);
        }
    }
}
