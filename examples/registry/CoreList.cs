using System.Text.Json;

namespace Pryvd.Examples.Registry;

/// <summary>An entry of cores.json, which the cluster renders.</summary>
internal sealed record Core(string Id, string Address, IReadOnlyDictionary<string, int> Ports, bool Healthy);

/// <summary>The list of cores, read from a file that the cluster renders. New cores appear without a restart.</summary>
internal sealed class CoreList
{
    private readonly string _file;
    private volatile IReadOnlyList<Core> _all = [];

    public CoreList(string file)
    {
        _file = file;
        Read();
    }

    /// <summary>The cores that can serve requests.</summary>
    public IEnumerable<Core> Healthy => _all.Where(core => core.Healthy);

    /// <summary>Reloads the file. It is never partly written, because the cluster replaces it atomically.</summary>
    public void Read() =>
        _all = JsonSerializer.Deserialize<IReadOnlyList<Core>>(File.ReadAllText(_file), JsonSerializerOptions.Web)!;
}
