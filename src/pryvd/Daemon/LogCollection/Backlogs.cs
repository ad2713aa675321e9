using System.Text.Json;
using System.Text.Json.Serialization;
using Pryvd.Agent.Core;
using Pryvd.Guard;
using Pryvd.Guard.Units;

namespace Pryvd.LogCollection;

/// <summary>
/// All logs on this node, and how far each has been sent to the log collector. The positions are not flushed, so some lines are
/// sent again after a power failure. Log searches remove the duplicates.
/// </summary>
internal sealed partial class Backlogs
{
    private readonly string _data;
    private readonly string _file;
    private readonly Func<bool> _hasUnits;
    private readonly Dictionary<string, IBacklog> _all = new(StringComparer.Ordinal);
    private Dictionary<string, string> _savedPositions;

    /// <param name="data">The data folder.</param>
    /// <param name="hasUnits">Whether instances on this node run as units of systemd.</param>
    public Backlogs(string data, Func<bool> hasUnits)
    {
        (_data, _file, _hasUnits) = (data, Path.Combine(data, "logs-sent.json"), hasUnits);
        _savedPositions = Load();
    }

    /// <summary>Returns the current log sources, the daemon's own first.</summary>
    public IReadOnlyList<IBacklog> Find()
    {
        var found = DaemonLogSink
            .FoldersOf(_data)
            .Select(folder => (Folder: folder, Instance: ""))
            .Concat(Instances())
            .ToDictionary(item => item.Folder, item => item.Instance, StringComparer.Ordinal);
        foreach (var removed in _all.Keys.Except(found.Keys).Where(key => key != JournalKey).ToList())
        {
            _all.Remove(removed);
            _savedPositions.Remove(KeyOf(removed));
        }

        foreach (var (folder, instance) in found.Where(item => !_all.ContainsKey(item.Key)))
        {
            _all[folder] = new Backlog(folder, instance) { Position = _savedPositions.GetValueOrDefault(KeyOf(folder), "") };
        }

        if (!_all.ContainsKey(JournalKey) && _hasUnits())
        {
            _all[JournalKey] = new UnitBacklog(UnitNames.For(GuardFolder.In(_data)))
            {
                Position = _savedPositions.GetValueOrDefault(KeyOf(JournalKey), ""),
            };
        }

        return [.. _all.Values];
    }

    /// <summary>Saves the send positions, from which the next connection resumes, also after a daemon restart.</summary>
    public void Save()
    {
        _savedPositions = _all.Where(item => item.Value.Position.Length > 0)
            .ToDictionary(item => KeyOf(item.Key), item => item.Value.Position);
        File.WriteAllBytes(
            _file + ".tmp",
            JsonSerializer.SerializeToUtf8Bytes(_savedPositions, Json.Default.DictionaryStringString)
        );
        File.Move(_file + ".tmp", _file, overwrite: true);
    }

    /// <summary>Returns to the saved positions, because a collector may have lost the later lines in a power failure.</summary>
    public void Rewind()
    {
        _all.Clear();
        _ = Find();
    }

    /// <summary>
    /// The key under which the read position in the systemd journal is saved. It looks like a folder path, but no such folder
    /// exists.
    /// </summary>
    private string JournalKey => Path.Combine(_data, "units");

    private string KeyOf(string folder) => Path.GetRelativePath(_data, folder);

    private IEnumerable<(string Folder, string Instance)> Instances()
    {
        var logs = new AgentPaths(_data).Logs;
        return !Directory.Exists(logs)
            ? []
            : from component in Directory.EnumerateDirectories(logs)
            from instance in Directory.EnumerateDirectories(component)
            from folder in Directory.EnumerateDirectories(instance).Prepend(instance)
            select (folder, Path.GetRelativePath(logs, folder));
    }

    private Dictionary<string, string> Load()
    {
        try
        {
            return JsonSerializer.Deserialize(File.ReadAllBytes(_file), Json.Default.DictionaryStringString) ?? [];
        }
        catch (Exception e) when (e is IOException or JsonException)
        {
            return [];
        }
    }

    [JsonSerializable(typeof(Dictionary<string, string>))]
    private sealed partial class Json : JsonSerializerContext;
}
