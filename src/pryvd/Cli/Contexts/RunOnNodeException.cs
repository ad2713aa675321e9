namespace Pryvd.Cli.Contexts;

/// <summary>
/// Thrown when a command needs files that are on a remote node, before the command has changed anything.
/// <see cref="CommandOnNode"/> then runs the whole command on that node.
/// </summary>
/// <param name="node">The ssh address of the node.</param>
internal sealed class RunOnNodeException(ContextAddress node) : Exception($"The command must run on {node.Host}.")
{
    public ContextAddress Node { get; } = node;
}
