using System.Text.Json;
using System.Text.Json.Serialization;
using Pryv.Internal.V1;
using Pryvd.Model.Components;
using Pryvd.Store;

namespace Pryvd.Agent.Runner;

/// <summary>
/// Counts the unexpected exits of this node's instances during the last day. The counts are stored as one value in local.db, so
/// that they survive daemon restarts. They are sent to the leader with each report, but are not replicated.
/// </summary>
internal sealed partial class RestartHistory(LocalStore store, TimeProvider clock)
{
    private const string Key = "restarts";
    private const int MaxInstances = 1_000;
    private const int MaxRememberedRuns = 16;
    private const long HourMs = 3_600_000;
    private const int RetentionHours = 24;

    private readonly Lock _gate = new();
    private readonly Dictionary<InstanceId, Entry> _all = Read(store).ToDictionary(entry => entry.Instance);
    private bool _isChanged;
    private bool _isSaving;

    /// <summary>The recorded exits of one instance.</summary>
    /// <param name="Hours">Exit counts by hour; hours are numbered from 1970.</param>
    /// <param name="Runs">Ids of the most recently counted processes. They prevent double counting after a daemon
    /// restart.</param>
    internal sealed record Entry(
        string Component,
        int Ordinal,
        IReadOnlyList<Hour> Hours,
        long LastMs,
        string Last,
        IReadOnlyList<long> Runs
    )
    {
        [JsonIgnore]
        public InstanceId Instance => InstanceId.FromNumber(Component, Ordinal);
    }

    internal sealed record Hour(long At, int Count);

    private long NowMs => clock.GetUtcNow().ToUnixTimeMilliseconds();

    /// <summary>Records a process exit. The count is written to disk shortly afterwards.</summary>
    /// <param name="instance">
    /// The instance whose process exited. If the instance runs several programs, the id also names the program.
    /// </param>
    /// <param name="run">Id of the process, unique on this node.</param>
    /// <param name="description">Describes the exit.</param>
    public void Count(InstanceId instance, long run, string description)
    {
        lock (_gate)
        {
            Add(instance.Parent, run, instance.Part.Length > 0 ? $"{instance.Part}: {description}" : description);
            if (_isSaving)
            {
                return;
            }

            _isSaving = true;
        }

        while (TakeChanges() is { } changed)
        {
            store.Put(Key, JsonSerializer.SerializeToUtf8Bytes(changed, HistoryFormat.Default.ListEntry));
        }
    }

    /// <summary>Returns the restart counts to include in this node's next report to the leader.</summary>
    public IEnumerable<RestartReport> Reports()
    {
        lock (_gate)
        {
            Prune();
            return
            [
                .. _all.Values.Select(entry => new RestartReport
                {
                    Component = entry.Component,
                    Ordinal = entry.Ordinal,
                    Count = entry.Hours.Sum(hour => hour.Count),
                    LastMs = entry.LastMs,
                    Last = entry.Last,
                }),
            ];
        }
    }

    private void Add(InstanceId instance, long run, string description)
    {
        var existing = _all.GetValueOrDefault(instance) ?? new Entry(instance.Component, instance.Number, [], 0, "", []);
        if (existing.Runs.Contains(run))
        {
            return;
        }

        var hour = NowMs / HourMs;
        var before = existing.Hours.FirstOrDefault(item => item.At == hour)?.Count ?? 0;
        _all[instance] = existing with
        {
            Hours = [.. existing.Hours.Where(item => item.At != hour), new Hour(hour, before + 1)],
            LastMs = NowMs,
            Last = description,
            Runs = [.. existing.Runs.Append(run).TakeLast(MaxRememberedRuns)],
        };
        _isChanged = true;
        Prune();
    }

    /// <summary>Drops counts older than a day, and the oldest entries if there are too many.</summary>
    private void Prune()
    {
        var oldest = (NowMs / HourMs) - RetentionHours;
        foreach (var entry in _all.Values.Where(entry => entry.Hours.Any(hour => hour.At <= oldest)).ToList())
        {
            _all[entry.Instance] = entry with { Hours = [.. entry.Hours.Where(hour => hour.At > oldest)] };
        }

        var expired = _all
            .Values.Where(entry => entry.Hours.Count == 0)
            .Concat(_all.Values.OrderByDescending(entry => entry.LastMs).Skip(MaxInstances))
            .ToList();
        expired.ForEach(entry => _all.Remove(entry.Instance));
    }

    /// <summary>
    /// Returns the entries to write to disk, or null if nothing has changed. Only one thread writes at a time. That thread also
    /// writes the exits that other threads record while it is writing.
    /// </summary>
    private List<Entry>? TakeChanges()
    {
        lock (_gate)
        {
            _isSaving = _isChanged;
            _isChanged = false;
            return _isSaving ? [.. _all.Values] : null;
        }
    }

    private static List<Entry> Read(LocalStore store)
    {
        try
        {
            return store.Get(Key) is { } bytes ? JsonSerializer.Deserialize(bytes, HistoryFormat.Default.ListEntry) ?? [] : [];
        }
        catch (JsonException damage)
        {
            throw new StoreException(
                $"The restart counts of instances cannot be read from local.db: {damage.Message} Stop pryvd and its components, and move local.db away.",
                damage
            );
        }
    }

    [JsonSerializable(typeof(List<Entry>))]
    private sealed partial class HistoryFormat : JsonSerializerContext;
}
