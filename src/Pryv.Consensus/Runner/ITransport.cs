using Pryv.Consensus.Core;
using Pryv.Consensus.Membership;

namespace Pryv.Consensus.Runner;

/// <summary>
/// Sends Raft messages to other members. Sending never blocks. Messages that cannot be queued are dropped, and Raft sends them
/// again.
/// </summary>
public interface ITransport
{
    void Send(Message message);

    /// <summary>Sets the members to which messages may be sent from now on.</summary>
    void Update(Configuration configuration);
}
