using Pryvd.Model;
using Pryvd.Model.Jobs;

namespace Pryvd.Operations;

/// <summary>Where a restore or a clone gets its data.</summary>
public abstract record DataSource
{
    /// <summary>What requests and stored jobs have in place of an id.</summary>
    public const string LiveId = "live";

    /// <inheritdoc cref="LiveId"/>
    public const string PreUpdateId = "kept";

    private const string CopyPrefix = "copy";

    /// <summary>The source that a job is fetching.</summary>
    internal static readonly JobField<DataSource> Current = new("copy", Parse, Format);

    /// <summary>The source of each instance of a clone.</summary>
    internal static readonly JobField<IReadOnlyList<DataSource>> All = new(
        "sources",
        text => [.. text.Split(' ', StringSplitOptions.RemoveEmptyEntries).Select(Parse)],
        sources => string.Join(' ', sources.Select(Format))
    );

    /// <param name="nodeId">The node that has the copy, or empty for any other source.</param>
    public static DataSource FromRequest(string nodeId, string id) =>
        nodeId.Length > 0 ? new CopySource(new NodeId(nodeId), id) : Parse(id);

    internal static DataSource Parse(string text) =>
        text.Split(':') switch
        {
            [LiveId] => new LiveSource(),
            [PreUpdateId] => new PreUpdateSource(),
            [CopyPrefix, var node, var id] => new CopySource(new NodeId(node), id),
            _ => new BackupSource(text),
        };

    private static string Format(DataSource source) =>
        source switch
        {
            BackupSource backup => backup.Id,
            CopySource copy => $"{CopyPrefix}:{copy.Node.Value}:{copy.Id}",
            PreUpdateSource => PreUpdateId,
            _ => LiveId,
        };
}

/// <param name="Id">The id of the backup, with the time up to which its archived log is replayed.</param>
public sealed record BackupSource(string Id) : DataSource;

/// <summary>An old copy of an instance's data on a node.</summary>
public sealed record CopySource(NodeId Node, string Id) : DataSource;

/// <summary>The copy that was taken before the last update.</summary>
public sealed record PreUpdateSource : DataSource;

/// <summary>The current data. The job replaces this source with a snapshot.</summary>
public sealed record LiveSource : DataSource;
