using Pryvd.Model.Components;

namespace Pryvd.Model.Schema;

/// <summary>The file and storage format of the <c>clone</c> section of a component.</summary>
internal static class CloneCodec
{
    private static readonly FieldCodec<int> Port = Codecs.Number(1, SpecLimits.MaxPort);

    public static readonly RecordCodec<CloneSpec> Clone = new RecordCodec<CloneSpec>(new CloneSpec(""))
        .Add(
            "of",
            Codecs.Word,
            s => s.Of,
            (s, name) => s with { Of = name },
            "the original component",
            Field<CloneSpec>.Required,
            isReleased: true
        )
        .Add(
            "isolated",
            Codecs.Flag,
            s => s.IsIsolated,
            (s, isIsolated) => s with { IsIsolated = isIsolated },
            "whether the clone is prevented from opening connections and from writing outside its own folders",
            isReleased: true
        )
        .Add(
            "primary",
            Codecs.Flag,
            s => s.IsPrimary,
            (s, isPrimary) => s with { IsPrimary = isPrimary },
            "whether the clone gets the environment variables of a primary replica; set if the original has replicas",
            isReleased: true
        )
        .Add(
            "ports",
            new MapCodec<int>(Port, new MapSchema(Port.Schema, "a map of port names to numbers")),
            s => s.Ports,
            (s, ports) => s with { Ports = ports },
            "the ports on which an isolated clone listens inside its private network",
            isReleased: true
        );
}
