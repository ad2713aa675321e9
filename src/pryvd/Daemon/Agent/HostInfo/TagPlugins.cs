using System.Globalization;
using System.Text.RegularExpressions;
using Pryvd.Agent.Drivers;

namespace Pryvd.Agent.HostInfo;

/// <summary>
/// Runs the tag plugins, which are the executables in one folder. Each plugin prints <c>key=value</c> lines, which become tags of
/// this node. The special key <c>score</c> takes a value from 0 to 100 and can lower the node's placement score. If a plugin
/// fails, its last result stays in effect.
/// </summary>
/// <param name="folder">The folder and its contents must belong to the daemon's user and must not be writable by others.</param>
/// <param name="warn">Called once for each distinct error.</param>
internal sealed partial class TagPlugins(string folder, Action<string> warn)
{
    public const int MaxPlugins = 32;
    public const int MaxTags = 64;

    private const string ScoreKey = "score";
    public const int MaxOutput = 64 << 10;
    private const int MaxValue = 255;

    private readonly Dictionary<string, IReadOnlyDictionary<string, string>> _results = new(StringComparer.Ordinal);
    private readonly Dictionary<string, string> _warned = new(StringComparer.Ordinal);

    /// <summary>The driver that runs the plugins. If null, the daemon runs the plugins directly.</summary>
    public IDriver? Driver { get; init; }

    /// <summary>A plugin is killed after this time.</summary>
    public TimeSpan Timeout { get; init; } = TimeSpan.FromSeconds(10);

    /// <summary>The tags of all plugins. On a conflict, the plugin whose name sorts last wins.</summary>
    public IReadOnlyDictionary<string, string> Tags =>
        _results
            .OrderBy(p => p.Key, StringComparer.Ordinal)
            .SelectMany(p => p.Value)
            .Where(t => t.Key != ScoreKey)
            .GroupBy(t => t.Key, StringComparer.Ordinal)
            .OrderBy(g => g.Key, StringComparer.Ordinal)
            .Take(MaxTags)
            .ToDictionary(g => g.Key, g => g.Last().Value, StringComparer.Ordinal);

    /// <summary>The lowest score that any plugin reported, or null if no plugin reported a score.</summary>
    public int? Score =>
        _results
            .Values.Select(s =>
                int.TryParse(s.GetValueOrDefault(ScoreKey), CultureInfo.InvariantCulture, out var score)
                    ? Math.Clamp(score, 0, 100)
                    : (int?)null
            )
            .Min();

    public PluginResults Results => new(Tags, Score);

    /// <summary>The first error of the last run, or null.</summary>
    public string? Error { get; private set; }

    /// <summary>Runs all plugins sequentially.</summary>
    public async Task RunAllAsync(CancellationToken cancel)
    {
        Error = null;
        var plugins = Find();
        foreach (var removed in _results.Keys.Except(plugins).ToList())
        {
            _results.Remove(removed);
        }

        foreach (var plugin in plugins)
        {
            if (await RunOneAsync(plugin, cancel) is { } error)
            {
                Warn(plugin, $"The tag plugin {plugin} {error}. Its last result stays in effect.");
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
            return ListExecutables();
        }
        catch (Exception failure) when (failure is IOException or UnauthorizedAccessException)
        {
            Warn(
                folder,
                $"The tag plugin folder {folder} cannot be read: {failure.Message} The last results of the plugins stay in "
                    + "effect."
            );
            return [.. _results.Keys];
        }
    }

    private List<string> ListExecutables()
    {
        if (!Directory.Exists(folder))
        {
            return [];
        }

        if ((File.GetUnixFileMode(folder) & HostCommand.WritableByOthers) != 0)
        {
            Warn(
                folder,
                $"The tag plugin folder {folder} is writable by other users, so its plugins are not run; fix that with chmod go-w."
            );
            return [];
        }

        var executables = Directory.GetFiles(folder).Where(IsExecutable).Order(StringComparer.Ordinal).ToList();
        if (executables.Count > MaxPlugins)
        {
            Warn(folder, $"The folder {folder} contains {executables.Count} tag plugins; only the first {MaxPlugins} are run.");
        }

        return [.. executables.Take(MaxPlugins)];
    }

    private bool IsExecutable(string file)
    {
        try
        {
            return (File.GetUnixFileMode(file) & UnixFileMode.UserExecute) != 0;
        }
        catch (Exception failure) when (failure is IOException or UnauthorizedAccessException)
        {
            Warn(file, $"The tag plugin {file} is skipped, because it is a broken link or cannot be read.");
            return false;
        }
    }

    /// <summary>Runs one plugin. Returns an error, or null.</summary>
    private async Task<string?> RunOneAsync(string plugin, CancellationToken cancel)
    {
        var (output, error) = await HostCommand.RunAsync(Driver, [plugin], Timeout, MaxOutput, cancel);
        if (error is not null)
        {
            return error;
        }

        var lines = output.Split('\n', StringSplitOptions.RemoveEmptyEntries | StringSplitOptions.TrimEntries);
        var tags = lines.Select(l => Tag().Match(l)).ToList();
        _results[plugin] = tags.Where(m => m.Success && m.Groups[2].Length <= MaxValue)
            .GroupBy(m => m.Groups[1].Value)
            .Take(MaxTags)
            .ToDictionary(g => g.Key, g => g.Last().Groups[2].Value);
        return tags.Any(m => !m.Success)
            ? "printed lines that are not valid key=value pairs (keys may contain lower-case letters, digits and ._-); those lines were ignored"
            : null;
    }

    private void Warn(string about, string message)
    {
        Error ??= message;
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
internal sealed record PluginResults(IReadOnlyDictionary<string, string> Items, int? Score)
{
    public static readonly PluginResults None = new(new Dictionary<string, string>(), null);
}
