using System.Text.Json;
using System.Text.Json.Serialization;
using Pryvd.Model;
using Pryvd.Model.Jobs;
using Pryvd.Store;

namespace Pryvd.Agent.Runner;

/// <summary>
/// Records the job steps that this node has started, so that a restarted daemon does not repeat them. Stored as one value in
/// local.db.
/// </summary>
internal sealed partial class WorkJournal(LocalStore store)
{
    private const string Key = "work";
    private const int MaxOldEntries = 50;

    private readonly Lock _gate = new();
    private List<StartedWork> _all = Read(store);

    /// <summary>A job step that this node has started.</summary>
    /// <param name="Boot">Boot id of the machine.</param>
    public sealed record StartedWork(string Id, string Boot, WorkState State, string Detail, string Code = "", string Copy = "")
    {
        /// <summary>The <see cref="WorkResult.Output"/>, as protobuf.</summary>
        public byte[]? Output { get; init; }
    }

    /// <summary>
    /// Ids of the job tasks currently assigned to this node. Their records are never pruned, so that no task runs twice.
    /// </summary>
    public IReadOnlySet<string> Wanted { get; set; } = new HashSet<string>(StringComparer.Ordinal);

    public IReadOnlyList<StartedWork> All => Volatile.Read(ref _all);

    /// <summary>Raised when the leader should be notified immediately.</summary>
    public event Action? Changed;

    public StartedWork? Find(string id) => All.FirstOrDefault(work => work.Id == id);

    /// <summary>Returns the status of the job steps that the leader is waiting for.</summary>
    public IEnumerable<WorkResult> ResultsFor(ClusterState state, NodeId self) =>
        JobWork
            .For(state, self)
            .Select(item => Find(item.Work.Id))
            .OfType<StartedWork>()
            .Select(entry => new WorkResult(entry.Id, entry.State, entry.Detail)
            {
                Code = entry.Code,
                Copy = entry.Copy,
                Output = entry.Output is null ? null : Pryv.Internal.V1.WorkOutput.Parser.ParseFrom(entry.Output),
            });

    /// <summary>
    /// Durably records that a job task has started. Old records are dropped long after their jobs have finished.
    /// </summary>
    public void Put(StartedWork work)
    {
        lock (_gate)
        {
            List<StartedWork> all = [.. All.Where(other => other.Id != work.Id), work];
            var old = all.Where(other => !Wanted.Contains(other.Id)).SkipLast(MaxOldEntries).ToHashSet();
            all.RemoveAll(old.Contains);
            store.Put(Key, JsonSerializer.SerializeToUtf8Bytes(all, WorkFormat.Default.Entries));
            Volatile.Write(ref _all, all);
        }

        Changed?.Invoke();
    }

    private static List<StartedWork> Read(LocalStore store)
    {
        try
        {
            return store.Get(Key) is { } bytes ? JsonSerializer.Deserialize(bytes, WorkFormat.Default.Entries) ?? [] : [];
        }
        catch (JsonException damage)
        {
            throw new StoreException(
                $"The record of the job steps that this node has run cannot be read from local.db: {damage.Message} "
                    + "Stop pryvd and its components, and move local.db away.",
                damage
            );
        }
    }

    [JsonSerializable(typeof(List<StartedWork>), TypeInfoPropertyName = "Entries")]
    private sealed partial class WorkFormat : JsonSerializerContext;
}
