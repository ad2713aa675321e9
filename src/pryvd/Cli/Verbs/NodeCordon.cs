using Pryvd.Cli.Parsing;

namespace Pryvd.Cli.Verbs;

internal static class NodeCordon
{
    public static Verb Create(GlobalOptions globals) =>
        NodeOperation.Create(
            globals,
            "cordon",
            "Stop placing new instances on a node; existing ones stay",
            "is cordoned: it gets no new instances; 'pryvd node restore' undoes this.",
            "pryvd node cordon n2 --cause 'its fan is loud'"
        );
}
