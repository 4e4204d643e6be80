# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Addresses as botocore computes them, and HTTP 409. Signing a URL sends no request."""

import datetime
import http.server
import threading

import boto3
import obstore
import pytest
from ansible_collections.natsops.jetstream.plugins.module_utils._store.cloud import CloudStore
from ansible_collections.natsops.jetstream.plugins.module_utils._store.explain import explained
from ansible_collections.natsops.jetstream.plugins.module_utils._store.place import Login, StoreError, parse_place
from botocore.awsrequest import AWSResponse

KEYS = {"access_key": "key", "secret_key": "secret"}


def address_by_botocore(bucket, region):
    client, urls = boto3.client("s3", region, aws_access_key_id="key", aws_secret_access_key="secret"), []

    def respond_instead(params, **_more):
        urls.append(params["url"])
        return AWSResponse(params["url"], 200, {}, None), {}

    client.meta.events.register("before-call.s3", respond_instead)
    client.head_object(Bucket=bucket, Key="key")
    return urls[0]


@pytest.mark.parametrize("bucket", ["backups", "backups.example.org", "Old_Name"])
@pytest.mark.parametrize("region", ["eu-west-1", "cn-north-1", "us-gov-west-1", "eusc-de-east-1"])
def test_a_bucket_has_the_address_that_the_sdk_uses(bucket, region, monkeypatch):
    def address(login):
        client = CloudStore(parse_place(f"s3://{bucket}"), login)._clients.get()("usual")
        return obstore.sign(client, "GET", "key", datetime.timedelta(minutes=1)).partition("?")[0]

    wanted = address_by_botocore(bucket, region)
    assert address(Login(region=region, **KEYS)) == wanted
    monkeypatch.setenv("AWS_REGION", region)
    assert address(Login(**KEYS)) == wanted


class Conflict(http.server.BaseHTTPRequestHandler):
    def do_PUT(self):
        self.rfile.read(int(self.headers.get("Content-Length", 0)))
        self.send_response(409)
        self.end_headers()
        self.wfile.write(b"<Error><Code>OperationAborted</Code></Error>")

    def do_GET(self):
        self.do_PUT()


def test_a_conflict_is_a_store_error_and_not_an_existing_object():
    with http.server.HTTPServer(("127.0.0.1", 0), Conflict) as server:
        threading.Thread(target=server.serve_forever, daemon=True).start()
        store = CloudStore(parse_place("s3://b"), Login(endpoint=f"http://127.0.0.1:{server.server_port}", **KEYS))
        try:
            for request in (
                lambda: store.read("k"),
                lambda: store.put("k", [b"x"], 1),
                lambda: store.create("k", b"x"),
            ):
                with pytest.raises(StoreError, match="OperationAborted"):
                    request()
        finally:
            server.shutdown()


def test_a_denied_deletion_is_not_a_failure_of_the_store():
    text = "Generic S3 error: DeleteObjects request failed for key APP/k: Access Denied. (code: AccessDenied)"
    error = explained(Exception(text), parse_place("s3://b"))
    assert (error.error, "delete APP/k" in error.message) == ("store_denied", True)
