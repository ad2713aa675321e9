namespace Pryvd.Model.Components;

/// <summary>Keeps a standby away from a node that protects data less than the instance's own, unless the file names that node.</summary>
internal static class CopyTrust
{
    /// <summary>Returns why the other node gets no standby, as the predicate of a sentence, or null.</summary>
    public static string? FindObstacle(ComponentSpec spec, Node home, Node other)
    {
        var obstacle = other switch
        {
            _ when home.MayOperate() && !other.MayOperate() => "has the tag operate=no",
            _ when IsEncrypted(home) && !IsEncrypted(other) => "has no encrypted disk, unlike the project's node",
            _ => null,
        };
        return obstacle is null || spec.NamedNodes().Contains(other.Name) ? null : obstacle;
    }

    private static bool IsEncrypted(Node node) =>
        (node.Tags.Items.GetValueOrDefault(EncryptionTag.Key) ?? node.ReportedTags.Items.GetValueOrDefault(EncryptionTag.Key))
        == EncryptionTag.Yes;
}
