using Pryvd.Model;

namespace Pryvd.Membership;

/// <summary>Detects this machine's <see cref="NodeHardware"/> in /sys, because the daemon's sandbox hides the devices.</summary>
internal static class LocalHardware
{
    private static readonly (string Kind, string Folder)[] Signs =
    [
        // The display chip of a server has a card, but no render node.
        (NodeHardware.Graphics, "/sys/class/drm/renderD128"),
        (NodeHardware.AmdCompute, "/sys/class/kfd/kfd"),
        (NodeHardware.Virtualization, "/sys/class/misc/kvm"),
        (NodeHardware.Nvidia, "/sys/module/nvidia"),
    ];

    public static TagSet ReadTag()
    {
        var kinds = string.Join(',', Signs.Where(sign => Directory.Exists(sign.Folder)).Select(sign => sign.Kind));
        return kinds.Length == 0 ? TagSet.Empty : TagSet.From([KeyValuePair.Create(NodeHardware.Tag, kinds)]);
    }
}
