using System.Globalization;
using System.Text;
using Pryvd.Agent.Core;
using Pryvd.Hosting;
using Pryvd.Model;
using Pryvd.Model.Components;

namespace Pryvd.Agent.Logs;

/// <summary>
/// Deletes the output of purged components. A node may learn of a purge only when the name is in use again, so a file in each
/// component's folder records the <see cref="Component.EmptyFrom"/> under which the output was written.
/// </summary>
/// <param name="readState">Returns the current state. It is called under the lock, so that no older state acts after a newer one.</param>
internal sealed class PurgedOutput(AgentPaths paths, Func<ClusterState> readState)
{
    private const string MarkerName = ".empty-from";

    private static readonly Lock _gate = new();

    public void DeleteAll()
    {
        var running = readState().Running;
        var components = Directory.GetDirectories(paths.Logs).Select(folder => Path.GetFileName(folder));
        foreach (var component in components.Where(name => running.EmptyFrom(name) > 0))
        {
            Delete(component);
        }
    }

    /// <summary>Must be called before an instance of the component starts.</summary>
    public void Delete(string component)
    {
        lock (_gate)
        {
            var running = readState().Running;
            var folder = $"{paths.Logs}/{component}";
            if (!running.Components.TryGetValue(component, out var current))
            {
                if (running.Deleted.GetValueOrDefault(component) is { DataRetention: DataRetention.Purged })
                {
                    DirectoryTree.Delete(folder);
                }

                return;
            }

            // Output without a marker may belong to an instance that still runs.
            var marked = ReadMarker(folder);
            if (marked < current.EmptyFrom)
            {
                DirectoryTree.Delete(folder);
            }

            if (marked != current.EmptyFrom)
            {
                Directory.CreateDirectory(folder);
                var text = current.EmptyFrom.ToString(CultureInfo.InvariantCulture);
                DurableFile.Write($"{folder}/{MarkerName}", Encoding.ASCII.GetBytes(text), PrivateFile.Owner);
            }
        }
    }

    private static long? ReadMarker(string folder)
    {
        var path = $"{folder}/{MarkerName}";
        return File.Exists(path) && long.TryParse(File.ReadAllText(path), CultureInfo.InvariantCulture, out var index)
            ? index
            : null;
    }
}
