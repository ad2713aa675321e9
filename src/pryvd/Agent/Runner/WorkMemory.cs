using System.Text.Json;
using System.Text.Json.Serialization;
using Pryvd.Model;
using Pryvd.Model.Jobs;
using Pryvd.Store;

namespace Pryvd.Agent.Runner;

/// <summary>
/// Records the work that this node has started for jobs, as one value in local.db, so that a restarted daemon does not repeat it.
/// </summary>
internal sealed partial class WorkMemory(LocalStore store)
{
    private const string Key = "work";
    private const int Most = 50;

    private readonly Lock _gate = new();
    private List<Begun> _all = Read(store);

    /// <summary>One piece of work that was started.</summary>
    /// <param name="Boot">Identifies the boot of the machine.</param>
    public sealed record Begun(string Id, string Boot, WorkState State, string Detail);

    /// <summary>
    /// Ids of the work that jobs currently require of this node. These entries are never dropped, or the work would be repeated.
    /// </summary>
    public IReadOnlySet<string> Wanted { get; set; } = new HashSet<string>(StringComparer.Ordinal);

    public IReadOnlyList<Begun> All => Volatile.Read(ref _all);

    /// <summary>Raised when the leader should be notified immediately.</summary>
    public event Action? Turned;

    public Begun? Find(string id) => All.FirstOrDefault(work => work.Id == id);

    /// <summary>Returns the status of the work that the leader is waiting for.</summary>
    public IEnumerable<WorkResult> ResultsFor(ClusterState state, NodeId self) =>
        JobWork.For(state, self).Select(item => Find(item.Work.Id)).OfType<Begun>().Select(begun => new WorkResult(begun.Id, begun.State, begun.Detail));

    /// <summary>Stores an entry durably. The oldest entries are dropped long after their jobs have finished.</summary>
    public void Put(Begun work)
    {
        lock (_gate)
        {
            List<Begun> all = [.. All.Where(other => other.Id != work.Id), work];
            var old = all.Where(other => !Wanted.Contains(other.Id)).SkipLast(Most).ToHashSet();
            all.RemoveAll(old.Contains);
            store.Put(Key, JsonSerializer.SerializeToUtf8Bytes(all, WorkFormat.Default.Entries));
            Volatile.Write(ref _all, all);
        }

        Turned?.Invoke();
    }

    private static List<Begun> Read(LocalStore store)
    {
        try
        {
            return store.Get(Key) is { } bytes ? JsonSerializer.Deserialize(bytes, WorkFormat.Default.Entries) ?? [] : [];
        }
        catch (JsonException damage)
        {
            throw new StoreException($"This node's record of its work for jobs cannot be read from local.db: {damage.Message} Stop pryvd and its components, and move local.db away.", damage);
        }
    }

    [JsonSerializable(typeof(List<Begun>), TypeInfoPropertyName = "Entries")]
    private sealed partial class WorkFormat : JsonSerializerContext;
}
