namespace Pryvd.Model;

/// <summary>The kinds of hardware that containers can use on any machine that has them. A node lists its own in a tag.</summary>
internal static class NodeHardware
{
    public const string Tag = Settings.Prefix + "hardware";

    public const string Graphics = "dri";
    public const string AmdCompute = "kfd";
    public const string Virtualization = "kvm";
    public const string Nvidia = "nvidia";

    public static IEnumerable<string> Of(Node node) =>
        (node.Tags.Items.GetValueOrDefault(Tag) ?? node.ReportedTags.Items.GetValueOrDefault(Tag))?.Split(',') ?? [];
}
