namespace Pryvd.Cli.Contexts;

/// <summary>
/// Ends a command that needs files on a node, before it has changed anything. <see cref="CommandOnNode"/> then runs the whole
/// command on that node.
/// </summary>
/// <param name="node">The ssh address of the node.</param>
internal sealed class RunOnNodeException(ContextAddress node) : Exception($"The command must run on {node.Host}.")
{
    public ContextAddress Node { get; } = node;
}
