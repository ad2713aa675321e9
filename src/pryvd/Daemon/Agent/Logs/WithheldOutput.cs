using System.Text;
using Pryvd.Agent.Core;
using Pryvd.Guard.Output;
using Pryvd.Model;
using Pryvd.Model.Components;
using Pryvd.Model.Messages;

namespace Pryvd.Agent.Logs;

/// <summary>
/// Keeps the output of failed checks and hooks out of messages, which reach all nodes, if the component has 'stays_in'. The text
/// goes into a log of the instance instead, and is read and collected like any other output.
/// </summary>
/// <param name="Name">The name by which 'pryvd logs' finds the log.</param>
internal sealed record WithheldOutput(string Folder, string Name)
{
    private const int FileBytes = 256 << 10;
    private const int Files = 2;

    private static readonly Lock Writing = new();

    /// <summary>A check that keeps failing writes the same text only once.</summary>
    private string _last = "";

    /// <summary>Returns null if the output may be quoted.</summary>
    public static WithheldOutput? For(ClusterState state, Assignment assignment, AgentPaths paths)
    {
        var whole = (assignment.Parent ?? assignment).Spec;
        var log = assignment.Instance with { Part = LogNotices.WithheldLog };
        var stays = whole.StaysIn.Length > 0 || DataResidency.KeyOf(state, whole.ProjectName).Length > 0;
        return stays ? new WithheldOutput(paths.LogsOf(log), $"{log}") : null;
    }

    /// <summary>Stores the text, and returns what a message says in its place.</summary>
    public string Store(string text)
    {
        lock (Writing)
        {
            if (text != _last)
            {
                _last = text;
                var now = TimeProvider.System.GetUtcNow();
                using var log = new InstanceLog(Folder, FileBytes, Files);
                log.Add("stderr", Encoding.UTF8.GetBytes(text.ReplaceLineEndings(" ")), now);
                log.Flush(now);
            }
        }

        return $"'{Suggestion.Logs.For(Name)}' shows its output";
    }
}
