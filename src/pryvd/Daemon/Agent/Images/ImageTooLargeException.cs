using Pryvd.Guard.Containers;
using Pryvd.Model.Components;

namespace Pryvd.Agent.Images;

internal sealed class ImageTooLargeException()
    : EngineException(
        $"it is larger than {SpecLimits.MaxArtifactBytes >> 30} GiB. Move large files, such as models, from the image to a volume."
    );
