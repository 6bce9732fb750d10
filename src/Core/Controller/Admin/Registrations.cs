using Millrace.Protocol;
using Millrace.Protocol.Messages;
using Millrace.Protocol.Wire;

namespace Millrace.Core.Controller.Admin;

/// <summary>
/// Unregisters brokers and controllers. Metadata inherited from Kafka may list other nodes; this node cannot be
/// unregistered.
/// </summary>
internal static class Registrations
{
    public static UnregisterBrokerResponse Unregister(
        UnregisterBrokerRequest request, BrokersImage image, int nodeId, List<IMessage> records)
    {
        var isKnown = image.Brokers.TryGetValue(request.BrokerId, out var broker);
        var (error, message) = !isKnown
            ? new ApiError(ErrorCode.BrokerIdNotRegistered, $"Broker {request.BrokerId} is not registered.")
            : Validate(request.BrokerId, nodeId);
        if (error == ErrorCode.None)
        {
            records.Add(new UnregisterBrokerRecord
            {
                BrokerId = request.BrokerId,
                BrokerEpoch = broker!.Epoch,
            });
        }

        return new UnregisterBrokerResponse { ErrorCode = error, ErrorMessage = message };
    }

    public static UnregisterControllerResponse Unregister(
        UnregisterControllerRequest request, BrokersImage image, int nodeId, List<IMessage> records)
    {
        var (error, message) = !image.Controllers.ContainsKey(request.ControllerId)
            ? new ApiError(
                ErrorCode.ControllerIdNotRegistered, $"Controller {request.ControllerId} is not registered.")
            : Validate(request.ControllerId, nodeId);
        if (error == ErrorCode.None)
            records.Add(new UnregisterControllerRecord { ControllerId = request.ControllerId });
        return new UnregisterControllerResponse { ErrorCode = error, ErrorMessage = message };
    }

    private static ApiError Validate(int id, int nodeId) => id == nodeId
        ? new ApiError(ErrorCode.InvalidRequest, "Cannot unregister the cluster's only node.")
        : ApiError.None;
}
