using System.Globalization;
using System.Text.RegularExpressions;
using Pryvd.Agent.Drivers;

namespace Pryvd.Agent.Facts;

/// <summary>
/// Runs the executables in a folder that describe this node (O7). Each prints <c>key=value</c> lines, which become tags. The key
/// <c>score</c>, 0 to 100, lowers the node's score. If a plugin fails, its last result stays in effect.
/// </summary>
/// <param name="folder">The folder and its contents must belong to the daemon's user and must not be writable by others.</param>
/// <param name="warn">Called once for each distinct error.</param>
internal sealed partial class TagPlugins(string folder, Action<string> warn)
{
    public const int MostPlugins = 32;
    public const int MostTags = 64;

    private const string ScoreKey = "score";
    public const int MaxOutput = 64 << 10;
    private const int MaxValue = 255;

    private readonly Dictionary<string, IReadOnlyDictionary<string, string>> _said = new(StringComparer.Ordinal);
    private readonly Dictionary<string, string> _warned = new(StringComparer.Ordinal);

    /// <summary>Runs the plugins. If null, the daemon runs them itself.</summary>
    public IDriver? Driver { get; init; }

    /// <summary>A plugin is killed after this time.</summary>
    public TimeSpan Timeout { get; init; } = TimeSpan.FromSeconds(10);

    /// <summary>The tags of all plugins. On a conflict, the plugin whose name sorts last wins.</summary>
    public IReadOnlyDictionary<string, string> Tags => _said.OrderBy(p => p.Key, StringComparer.Ordinal).SelectMany(p => p.Value)
        .Where(t => t.Key != ScoreKey).GroupBy(t => t.Key, StringComparer.Ordinal).OrderBy(g => g.Key, StringComparer.Ordinal).Take(MostTags)
        .ToDictionary(g => g.Key, g => g.Last().Value, StringComparer.Ordinal);

    /// <summary>The lowest score of all plugins; null when none gave one.</summary>
    public int? Score => _said.Values.Select(s => int.TryParse(s.GetValueOrDefault(ScoreKey), CultureInfo.InvariantCulture, out var score) ? Math.Clamp(score, 0, 100) : (int?)null).Min();

    public PluginWords Words => new(Tags, Score);

    /// <summary>Runs all plugins sequentially.</summary>
    public async Task AskAsync(CancellationToken cancel)
    {
        var plugins = Find();
        foreach (var gone in _said.Keys.Except(plugins).ToList())
        {
            _said.Remove(gone);
        }

        foreach (var plugin in plugins)
        {
            if (await AskAsync(plugin, cancel) is { } problem)
            {
                Warn(plugin, $"The tag plugin {plugin} {problem}. Its last result stays in effect.");
            }
            else
            {
                _warned.Remove(plugin);
            }
        }
    }

    private List<string> Find()
    {
        try
        {
            return Programs();
        }
        catch (Exception failure) when (failure is IOException or UnauthorizedAccessException)
        {
            Warn(folder, $"The folder {folder} of tag plugins cannot be read: {failure.Message} Their last results stay in effect.");
            return [.. _said.Keys];
        }
    }

    private List<string> Programs()
    {
        if (!Directory.Exists(folder))
        {
            return [];
        }

        if ((File.GetUnixFileMode(folder) & FactProgram.ForeignWrite) != 0)
        {
            Warn(folder, $"The folder {folder} of tag plugins can be written by others, so nothing in it is run; change that with chmod go-w.");
            return [];
        }

        var programs = Directory.GetFiles(folder).Where(f => (File.GetUnixFileMode(f) & UnixFileMode.UserExecute) != 0).Order(StringComparer.Ordinal).ToList();
        if (programs.Count > MostPlugins)
        {
            Warn(folder, $"The folder {folder} holds {programs.Count} tag plugins; the first {MostPlugins} are run.");
        }

        return [.. programs.Take(MostPlugins)];
    }

    /// <summary>Runs one plugin. Returns an error, or null.</summary>
    private async Task<string?> AskAsync(string plugin, CancellationToken cancel)
    {
        var (output, problem) = await FactProgram.RunAsync(Driver, [plugin], Timeout, MaxOutput, cancel);
        if (problem is not null)
        {
            return problem;
        }

        var lines = output.Split('\n', StringSplitOptions.RemoveEmptyEntries | StringSplitOptions.TrimEntries);
        var tags = lines.Select(l => Tag().Match(l)).ToList();
        _said[plugin] = tags.Where(m => m.Success && m.Groups[2].Length <= MaxValue).GroupBy(m => m.Groups[1].Value).Take(MostTags).ToDictionary(g => g.Key, g => g.Last().Groups[2].Value);
        return tags.Any(m => !m.Success) ? "printed lines that are not key=value with a key of lower-case letters, digits and ._-; those were left out" : null;
    }

    private void Warn(string about, string message)
    {
        if (_warned.GetValueOrDefault(about) != message)
        {
            _warned[about] = message;
            warn(message);
        }
    }

    [GeneratedRegex(@"\A([a-z0-9][a-z0-9_.-]{0,62})=([^\x00-\x1f\x7f]*)\z", RegexOptions.CultureInvariant)]
    private static partial Regex Tag();
}

/// <summary>The latest results of all plugins.</summary>
internal sealed record PluginWords(IReadOnlyDictionary<string, string> Items, int? Score)
{
    public static readonly PluginWords None = new(new Dictionary<string, string>(), null);
}
