// The domain is reserved, so that no one else can publish a module of this name.
module polymq.invalid/polymq

go 1.27.0
