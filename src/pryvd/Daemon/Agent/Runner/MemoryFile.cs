using System.Collections.Immutable;
using System.Text.Json;
using System.Text.Json.Serialization;
using Pryv.Consensus;
using Pryvd.Agent.Core;
using Pryvd.Model.Components;
using Pryvd.Store;

namespace Pryvd.Agent.Runner;

/// <summary>
/// Persists the agent's state as a single value in local.db. The value is durable when <see cref="Write"/> returns.
/// </summary>
internal sealed partial class MemoryFile(LocalStore store)
{
    private const string Key = "agent";

    public AgentMemory Read()
    {
        if (store.Get(Key) is not { } bytes)
        {
            return AgentMemory.Empty;
        }

        try
        {
            var document = JsonSerializer.Deserialize(bytes, MemoryFormat.Default.Document)!;
            return new AgentMemory(
                new AssignmentStamp(new Epoch(document.Epoch), document.Generation),
                document.RunsBelow,
                document
                    .Obeyed.Where(o => InstanceId.TryParseWithPart(o.Instance, out _))
                    .ToImmutableSortedDictionary(
                        o => Parse(o.Instance),
                        o => new AcceptedAssignment(
                            new AssignmentStamp(new Epoch(o.Epoch), o.Generation),
                            new StopPolicy(o.Signal, o.GraceMs),
                            o.HomeMade,
                            InheritedLeaseOf(o)
                        )
                        {
                            HasRemovedUsers = o.HasFormerUsers,
                            NotifiedHashes = o.Known?.ToImmutableSortedDictionary(StringComparer.Ordinal)
                                ?? Configuration.NoHashes,
                        }
                    )
            );
        }
        catch (JsonException damage)
        {
            throw new StoreException(
                $"The instance state in local.db cannot be read: {damage.Message} This node no longer knows which "
                    + "instances it should run. Stop pryvd and its components, and move local.db away.",
                damage
            );
        }
    }

    public void Write(AgentMemory memory) =>
        store.Put(
            Key,
            JsonSerializer.SerializeToUtf8Bytes(
                new Document(
                    memory.Through.Epoch.Value,
                    memory.Through.Generation,
                    memory.RunsBelow,
                    [
                        .. memory.Accepted.Select(o => new Item(
                            o.Key.ToString(),
                            o.Value.Stamp.Epoch.Value,
                            o.Value.Stamp.Generation,
                            o.Value.Stop.Signal,
                            o.Value.Stop.GraceMs,
                            o.Value.HomeMade,
                            o.Value.PreviousLease?.EndBootMs ?? 0,
                            o.Value.PreviousLease?.MaxDurationMs ?? 0,
                            o.Value.NotifiedHashes.Count > 0 ? o.Value.NotifiedHashes : null,
                            o.Value.HasRemovedUsers
                        )),
                    ]
                ),
                MemoryFormat.Default.Document
            )
        );

    private static InheritedLease? InheritedLeaseOf(Item item) =>
        item.FormerLongestMs > 0 ? new InheritedLease(item.FormerEndBootMs, item.FormerLongestMs) : null;

    private static InstanceId Parse(string text) => InstanceId.TryParseWithPart(text, out var id) ? id : default;

    internal sealed record Document(long Epoch, long Generation, long RunsBelow, IReadOnlyList<Item> Obeyed);

    internal sealed record Item(
        string Instance,
        long Epoch,
        long Generation,
        string Signal,
        int GraceMs,
        bool HomeMade = false,
        long FormerEndBootMs = 0,
        long FormerLongestMs = 0,
        IReadOnlyDictionary<string, string>? Known = null,
        bool HasFormerUsers = false
    );

    [JsonSerializable(typeof(Document))]
    private sealed partial class MemoryFormat : JsonSerializerContext;
}
