using Pryvd.Rpc;

namespace Pryvd.Rpc
{
    /// <summary>
    /// A request with an id that makes retries idempotent. Every generated message with a request_id field implements this
    /// interface, except for the reply message that returns a newly created id.
    /// </summary>
    internal interface IIdentifiedRequest
    {
        /// <summary>The request id, or an empty string if none has been assigned yet.</summary>
        string RequestId { get; set; }
    }

    /// <summary>A request that starts an operation.</summary>
    internal interface IStartingRequest : IIdentifiedRequest
    {
        /// <summary>
        /// The operator's reason for the operation, which is recorded in the history. Empty if no reason was given.
        /// </summary>
        string Cause { get; }
    }
}

namespace Pryv.V1
{
    public sealed partial class SetVarsRequest : IIdentifiedRequest;

    public sealed partial class RestoreDataRequest : IIdentifiedRequest;

    public sealed partial class SetNetworkRequest : IIdentifiedRequest;

    public sealed partial class DeleteVarRequest : IIdentifiedRequest;

    public sealed partial class RollbackVarRequest : IIdentifiedRequest;

    public sealed partial class CommissionNodeRequest : IIdentifiedRequest;

    public sealed partial class DecommissionNodeRequest : IIdentifiedRequest;

    public sealed partial class TagNodeRequest : IIdentifiedRequest;

    public sealed partial class OperateNodeRequest : IIdentifiedRequest;

    public sealed partial class CreateTokenRequest : IIdentifiedRequest;

    public sealed partial class RevokeTokenRequest : IIdentifiedRequest;

    public sealed partial class ApplyComponentsRequest : IIdentifiedRequest;

    public sealed partial class ChangeComponentRequest : IIdentifiedRequest;

    public sealed partial class ScaleComponentRequest : IIdentifiedRequest;

    public sealed partial class DeleteComponentRequest : IIdentifiedRequest;

    public sealed partial class CancelJobRequest : IIdentifiedRequest;

    public sealed partial class ApproveJobRequest : IIdentifiedRequest;

    public sealed partial class RollNodesRequest : IStartingRequest;

    public sealed partial class RotateKeysRequest : IStartingRequest;

    public sealed partial class AddUsersRequest : IIdentifiedRequest;

    public sealed partial class RemoveUsersRequest : IIdentifiedRequest;

    public sealed partial class CreateGrantRequest : IIdentifiedRequest;

    public sealed partial class RevokeGrantRequest : IIdentifiedRequest;

    public sealed partial class MoveUserRequest : IIdentifiedRequest;

    public sealed partial class ReplicateUserRequest : IIdentifiedRequest;

    public sealed partial class EraseUserRequest : IIdentifiedRequest;

    public sealed partial class RestoreBackupRequest : IIdentifiedRequest;

    public sealed partial class RestoreCopyRequest : IIdentifiedRequest;

    public sealed partial class CreateCloneRequest : IIdentifiedRequest;

    public sealed partial class NamespaceCopyRequest : IIdentifiedRequest;

    public sealed partial class PutNamespaceRequest : IIdentifiedRequest;

    public sealed partial class DeleteNamespaceRequest : IIdentifiedRequest;

    public sealed partial class CreateBackupRequest : IIdentifiedRequest;

    public sealed partial class StartDrillRequest : IStartingRequest;

    public sealed partial class StartRebalanceRequest : IStartingRequest;

    public sealed partial class SwitchOverRequest : IStartingRequest;

    public sealed partial class MoveInstanceRequest : IStartingRequest;
}
