using Pryvd.Model.Components;

namespace Pryvd.Model.Schema;

/// <summary>
/// Reads and writes the definition of a folder or file that is shipped with a container component, both in component files and in
/// the cluster state.
/// </summary>
internal static class BundleCodec
{
    public static readonly RecordCodec<BundleSpec> Bundle = new RecordCodec<BundleSpec>(new BundleSpec("", "", "", 0))
        .Add(
            "source",
            Codecs.Text("a path relative to the component file"),
            b => b.Source,
            (b, source) => b with { Source = source },
            "the folder or file to send, relative to the component file",
            Field<BundleSpec>.Required,
            isReleased: true
        )
        .Add(
            "mount",
            Codecs.Text("a path in the container"),
            b => b.Mount,
            (b, mount) => b with { Mount = mount },
            "the path in the container",
            Field<BundleSpec>.Required,
            isReleased: true
        )
        .Add(
            "sha256",
            Codecs.Text("64 hexadecimal digits"),
            b => b.Sha256,
            (b, sha256) => b with { Sha256 = sha256 },
            "hash of content that the cluster already stores, as written by `pryvd component export`",
            isReleased: true
        )
        .AddStored("size", Codecs.Size, b => b.Size, (b, size) => b with { Size = size }, isReleased: true)
        .AddStored("base_sha256", Codecs.Word, b => b.BaseSha256, (b, sha256) => b with { BaseSha256 = sha256 }, isReleased: true)
        .AddStored("base_size", Codecs.Size, b => b.BaseSize, (b, size) => b with { BaseSize = size }, isReleased: true);
}
